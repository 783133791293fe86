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
	p, ok := ParseProgram(args)
	if !ok {
		return args // it fails when it is executed
	}
	watched := args[1][:len(args[1])-len(p.commands.rest)]
	program := append([]byte(nil), watched...)
	for each, more := p.commands.Next(nil); more; each, more = p.commands.Next(each) {
		if len(each) > 1 {
			if spec := s.table.Executable(each[1:]); spec != nil && spec.WhenFull != nil {
				each = append(each[:1], spec.WhenFull(each[1:], refusal)...)
			}
		}
		program = AppendCommand(program, each)
	}
	return append([][]byte{args[0], program}, args[2:]...)
}
