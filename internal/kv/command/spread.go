package command

import "slices"

// Spread is a sequence of commands, split into one program per partition.
type Spread struct {
	router *Router
	shares []*share // in ascending partition order
	whole  []spreadCommand
}

// share holds the commands for one partition and the calls that receive their replies.
type share struct {
	partition uint32
	commands  Transaction
	calls     []*Call
}

type spreadCommand struct {
	call  *Call
	parts []Part
}

// add appends a command. It returns false if the command cannot be split because its keys are interdependent and in
// different partitions.
func (s *Spread) add(spec *Spec, args [][]byte, proto uint8) bool {
	call := NewCall(spec, args, proto)
	partition, one := s.router.onePartition(spec, args)
	parts := []Part{{Partition: partition, Call: call}}
	if all := s.router.concerned(spec, args); len(all) > 0 {
		if parts[0].Partition = all[0]; spec.Scope == Partitions && s.router.Partitions > 1 && spec.Apart == nil {
			parts = nil
			for _, p := range all {
				parts = append(parts, Part{Partition: p, Call: call.NewPart(args)})
			}
		} else if len(all) > 1 {
			return false
		}
	} else if !one {
		if spec.Scope != Keys || spec.Together != nil && spec.Together(args) {
			return false
		}
		if _, last, step := spec.KeyRange(args); last+step <= len(args) { // otherwise the receiving partition rejects it
			parts = s.router.splitKeys(nil, call)
		}
	}
	for _, p := range parts {
		share := s.share(p.Partition)
		share.commands.Add(spec, p.Call.Args, proto)
		share.calls = append(share.calls, p.Call)
	}
	s.whole = append(s.whole, spreadCommand{call, parts})
	return true
}

// share returns the program of a partition, creating it if necessary.
func (s *Spread) share(partition uint32) *share {
	i, there := slices.BinarySearchFunc(s.shares, partition, func(s *share, p uint32) int { return int(s.partition) - int(p) })
	if !there {
		s.shares = slices.Insert(s.shares, i, &share{partition: partition})
	}
	return s.shares[i]
}

// of returns the program of a partition, or nil. s may be nil.
func (s *Spread) of(partition uint32) *share {
	if s != nil {
		for _, share := range s.shares {
			if share.partition == partition {
				return share
			}
		}
	}
	return nil
}

// take distributes the program's reply to its calls, and reports whether the reply was well formed.
func (s *share) take(reply []byte) bool {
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
func (s *Spread) replies() [][]byte {
	out := make([][]byte, len(s.whole))
	for i, c := range s.whole {
		if c.parts[0].Call != c.call {
			combine(c.call, c.parts)
		}
		out[i] = c.call.Out.Buf
	}
	return out
}
