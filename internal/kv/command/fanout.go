package command

import "slices"

// Fanout is a sequence of commands, split into one program per partition.
type Fanout struct {
	router   *Router
	programs []*partitionProgram // in ascending partition order
	commands []fanoutCommand
}

// partitionProgram holds the commands for one partition and the calls that receive their replies.
type partitionProgram struct {
	partition uint32
	commands  Transaction
	calls     []*Call
}

type fanoutCommand struct {
	call  *Call
	parts []Part
}

// add appends a command. It returns false if the command cannot be split because its keys are interdependent and in
// different partitions.
func (s *Fanout) add(spec *Spec, args [][]byte, proto uint8) bool {
	call := NewCall(spec, args, proto)
	partition, one := s.router.onePartition(spec, args)
	parts := []Part{{Partition: partition, Call: call}}
	if all := s.router.affectedPartitions(spec, args); len(all) > 0 {
		if parts[0].Partition = all[0]; spec.Scope == Partitions && s.router.Partitions > 1 && spec.Phases == nil {
			parts = nil
			for _, p := range all {
				parts = append(parts, Part{Partition: p, Call: call.NewPart(args)})
			}
		} else if len(all) > 1 {
			return false
		}
	} else if !one {
		if spec.Scope != Keys || spec.KeysInterdependent != nil && spec.KeysInterdependent(args) {
			return false
		}
		if _, last, step := spec.KeyRange(args); last+step <= len(args) { // otherwise the receiving partition rejects it
			parts = s.router.splitKeys(nil, call)
		}
	}
	for _, p := range parts {
		share := s.programFor(p.Partition)
		share.commands.Add(spec, p.Call.Args, proto)
		share.calls = append(share.calls, p.Call)
	}
	s.commands = append(s.commands, fanoutCommand{call, parts})
	return true
}

// programFor returns the program of a partition, creating it if necessary.
func (s *Fanout) programFor(partition uint32) *partitionProgram {
	i, found := slices.BinarySearchFunc(s.programs, partition, func(s *partitionProgram, p uint32) int { return int(s.partition) - int(p) })
	if !found {
		s.programs = slices.Insert(s.programs, i, &partitionProgram{partition: partition})
	}
	return s.programs[i]
}

// of returns the program of a partition, or nil. s may be nil.
func (s *Fanout) of(partition uint32) *partitionProgram {
	if s != nil {
		for _, share := range s.programs {
			if share.partition == partition {
				return share
			}
		}
	}
	return nil
}

// setReplies distributes the program's reply to its calls, and reports whether the reply was well formed.
func (s *partitionProgram) setReplies(reply []byte) bool {
	if s == nil {
		return true
	}
	elements, ok := Elements(reply)
	if !ok || len(elements) != len(s.calls) {
		return false
	}
	for i, e := range elements {
		s.calls[i].Out.Buf = e[:len(e):len(e)]
	}
	return true
}

// replies returns the merged reply of each command, in order. All programs must have received their replies.
func (s *Fanout) replies() [][]byte {
	out := make([][]byte, len(s.commands))
	for i, c := range s.commands {
		if c.parts[0].Call != c.call {
			mergeReplies(c.call, c.parts)
		}
		out[i] = c.call.Out.Buf
	}
	return out
}
