package command

// RunsWhenFull reports whether a node that is out of memory can execute a DenyOOM call anyway. That is so for a script, and for a
// transaction in which only scripts may add data.
func (s *Spec) RunsWhenFull(args [][]byte) bool {
	if !s.isExec() {
		return s.WhenFull != nil
	}
	runs := true
	s.forEachCommand(args, func(s *Spec, _ [][]byte) { runs = runs && (s.Flags&DenyOOM == 0 || s.WhenFull != nil) })
	return runs
}

// ArgsWhenFull returns the arguments with which a call that RunsWhenFull is executed on a full node; see Spec.WhenFull.
func (s *Spec) ArgsWhenFull(args [][]byte, refusal string) [][]byte {
	if !s.isExec() {
		return s.WhenFull(args, refusal)
	}
	return s.rewriteCommands(args, func(nested *Spec, args [][]byte) [][]byte {
		if nested.WhenFull == nil {
			return args
		}
		return nested.WhenFull(args, refusal)
	})
}
