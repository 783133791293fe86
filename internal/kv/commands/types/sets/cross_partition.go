package sets

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// movePhases implements SMOVE for sets in different partitions.
func movePhases(args [][]byte) *command.Phases {
	source, destination, member := args[1], args[2], args[3]
	line := func(word string, others ...[]byte) [][]byte { return append([][]byte{[]byte(word)}, others...) }
	return &command.Phases{
		Reads: [][][]byte{line("SCARD", source), line("SCARD", destination), line("SISMEMBER", source, member)},
		Writes: func(replies [][]byte, r *command.Reply) [][][]byte {
			for _, reply := range replies { // in order: empty source, errors, missing member
				if command.IsInteger(reply, 0) && &reply[0] != &replies[1][0] || reply[0] == '-' {
					r.Buf = append(r.Buf, reply...)
					return nil
				}
			}
			if length, _, _ := command.ReplyHeader(replies[1], ':'); !r.HasRoom(int(length), 1) {
				return nil
			}
			r.Int(1)
			return [][][]byte{line("SREM", source, member), line("SADD", destination, member)}
		},
	}
}
