package command

// A read that follows a write of its key in a pipeline has to wait until that is in the log. A quick one goes into the log among the
// writes instead, and all of them wait once:
//
//	RINGKV.AMONG command key [argument ...]
var amongSpec = &Spec{
	Name: "ringkv.among", Arity: -3, Format: 4,
	Flags: Write | Internal, Scope: Key, KeySpecs: []KeySpec{{Flags: KeyRO, Begin: 2, Step: 1}},
	Run: func(c *Context, args [][]byte, r *Reply) {
		if spec := c.Table.Executable(args[1:]); spec != nil && spec.isQuickRead(args[1:]) {
			c.ExecuteWithin(spec, args[1:], r)
		} else {
			r.Error("ERR malformed read")
		}
	},
	Asked: func(args [][]byte) [][]byte { return plainNames(args[1:]) },
}

// isQuickRead tells whether a call looks up something in one key.
func (s *Spec) isQuickRead(args [][]byte) bool {
	return s.Flags&(ReadOnly|Fast|Internal) == ReadOnly|Fast && s.Wait == nil && s.FirstKey == 1 && len(s.KeySpecs) == 1 &&
		(s.Scope == Key && s.LastKey == 1 || s.Scope == Keys && len(args) == 2)
}

// AmongWrites returns the command by which a read is executed among the writes of a batch, or false if it is none for that.
func AmongWrites(spec *Spec, args [][]byte) (*Spec, [][]byte, bool) {
	if !spec.isQuickRead(args) {
		return spec, args, false
	}
	return amongSpec, append([][]byte{[]byte(amongSpec.Name)}, args...), true
}

// AmongFormat is from which format of batches on all nodes know such reads.
const AmongFormat = 4
