package command

// Phases describes how to execute a cross-partition command without a workspace.
type Phases struct {
	// Reads lists the read-only commands of the first phase. They see a consistent snapshot of all keys.
	Reads [][][]byte
	// Writes receives the replies to Reads and returns the commands of the write phase. Their reply becomes the call's
	// reply unless the function writes one to r, which it must do if it returns no commands.
	Writes func(replies [][]byte, r *Reply) [][][]byte
}

// Rejected returns the phases of a call with invalid arguments. They only produce the given reply.
func Rejected(reply []byte) *Phases {
	return &Phases{Writes: func(_ [][]byte, r *Reply) [][][]byte {
		r.Buf = append(r.Buf, reply...)
		return nil
	}}
}
