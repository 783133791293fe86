package command

// A read that follows a write in a pipeline must take effect after it. To spare the connection a disk sync for each
// such read, the read is appended to the log after the write and executed when the entry is applied:
//
//	RINGKV.AMONG command key [argument ...]      a constant-time read
//	RINGKV.AMONGANY command key [argument ...]   any read of one key
var (
	loggedQuickReadSpec = loggedReadSpec("ringkv.among", 4, (*Spec).isQuickRead)
	loggedAnyReadSpec   = loggedReadSpec("ringkv.amongany", 5, (*Spec).isSingleKeyRead)
)

func loggedReadSpec(name string, format int, accepts func(*Spec, [][]byte) bool) *Spec {
	return &Spec{
		Name: name, Arity: -3, Format: format,
		Flags: Write | Internal, Scope: Key, KeySpecs: []KeySpec{{Flags: KeyRO, Begin: 2, Step: 1}},
		Run: func(c *Context, args [][]byte, r *Reply) {
			spec := c.Table.Executable(args[1:])
			if spec == nil || !accepts(spec, args[1:]) {
				r.Error("ERR malformed read")
				return
			}
			c.inline = r.limit == maxUnreadReply // a read changes nothing, so followers skip a long one
			c.ExecuteWithin(spec, args[1:], r)
			c.inline, c.needsOffload = false, false
		},
		ClientArgs: func(args [][]byte) [][]byte { return unqualifyKeys(args[1:]) },
	}
}

// IsLoggedRead reports whether the command is a read that goes through the log.
func (s *Spec) IsLoggedRead() bool { return s.Name == "ringkv.among" || s.Name == "ringkv.amongany" }

// isSingleKeyRead reports whether a call reads exactly one key, its first argument, and never blocks.
func (s *Spec) isSingleKeyRead(args [][]byte) bool {
	return s.Flags&(ReadOnly|Internal) == ReadOnly && s.Wait == nil && s.FirstKey == 1 && len(s.KeySpecs) == 1 &&
		(s.Scope == Key && s.LastKey == 1 || s.Scope == Keys && len(args) == 2)
}

// isQuickRead reports whether a call is a single-key read that takes constant time.
func (s *Spec) isQuickRead(args [][]byte) bool { return s.Flags&Fast != 0 && s.isSingleKeyRead(args) }

// LoggedRead returns the command that executes a read at its position in the log. It returns the read itself if there
// is no such command for it.
func LoggedRead(spec *Spec, args [][]byte) (*Spec, [][]byte) {
	logged := loggedAnyReadSpec
	if spec.isQuickRead(args) {
		logged = loggedQuickReadSpec
	}
	if !spec.isSingleKeyRead(args) || spec.NeededFormat(args) > logged.Format {
		return spec, args
	}
	return logged, append([][]byte{[]byte(logged.Name)}, args...)
}
