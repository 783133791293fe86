package command

// Workspace supplies keys to the temporary store in which a coordinator runs a cross-partition call, and observes the commands that
// run there. Package workspace implements it.
type Workspace interface {
	// Prepare is called before a script inspects the keys of a command that it is about to run.
	Prepare(spec *Spec, args [][]byte)
	// Load is called before a command uses a key that it does not name, and reports whether it may proceed.
	Load(key []byte) bool
	// LoadMatching is like Load for the keys that match a command's pattern, which has the same database prefix as they do.
	LoadMatching(spec *Spec, pattern []byte) bool
	// RemoteString returns the string at key if the store has only a placeholder for it, and otherwise nil.
	RemoteString(key []byte) RemoteString
	// Reserve is called before the running command holds that many bytes outside the store. It does not return if they do not fit.
	Reserve(bytes int64)
	// Run is called in place of spec.Run.
	Run(c *Context, spec *Spec, args [][]byte, r *Reply)
	// Rollback is called after the writes of the current script have been undone.
	Rollback()
}
