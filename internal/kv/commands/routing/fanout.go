package routing

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Fanout is a sequence of commands, split into one program per partition.
type Fanout struct {
	router   *Router
	programs []*partitionProgram // in ascending partition order
	commands []fanoutCommand
	// HasMalformed is set if a command could not be split because an argument is missing. The partition of its first key rejects it.
	HasMalformed bool
}

// partitionProgram holds the commands for one partition and the calls that receive their replies.
type partitionProgram struct {
	partition uint32
	commands  []byte
	calls     []*command.Call
}

type fanoutCommand struct {
	call  *command.Call
	parts []Part
}

// NewFanout returns an empty Fanout.
func NewFanout(r *Router) *Fanout { return &Fanout{router: r} }

// Add appends a command. It returns false if the command cannot be split because its keys are interdependent and in
// different partitions.
func (f *Fanout) Add(spec *command.Spec, args [][]byte, proto uint8) bool {
	return f.AddCall(&command.Call{Spec: spec, Args: args, Out: command.Reply{Proto: proto}})
}

// AddCall is like Add. It uses the call for the command's reply, and never completes it.
func (f *Fanout) AddCall(call *command.Call) bool {
	spec, args, proto := call.Spec, call.Args, call.Out.Proto
	partition, one := f.router.OnePartition(spec, args)
	parts := []Part{{Partition: partition, Call: call}}
	if all := f.router.AffectedPartitions(spec, args); len(all) > 0 {
		if parts[0].Partition = all[0]; spec.Scope == command.Partitions && f.router.Partitions > 1 && spec.Phases == nil {
			parts = nil
			for _, p := range all {
				parts = append(parts, Part{Partition: p, Call: call.NewPart(args)})
			}
		} else if len(all) > 1 {
			return false
		}
	} else if !one {
		if spec.Scope != command.Keys || spec.KeysInterdependent != nil && spec.KeysInterdependent(args) {
			return false
		}
		if _, last, step := spec.KeyRange(args); last+step <= len(args) {
			parts = f.router.splitKeys(nil, call)
		} else {
			f.HasMalformed = true
		}
	}
	for _, p := range parts {
		share := f.programFor(p.Partition)
		share.commands = command.AppendToProgram(share.commands, p.Call.Args, proto)
		share.calls = append(share.calls, p.Call)
	}
	f.commands = append(f.commands, fanoutCommand{call, parts})
	return true
}

// AddTo appends a command for one partition, and returns the call that receives its reply. Replies omits it.
func (f *Fanout) AddTo(partition uint32, spec *command.Spec, args [][]byte) *command.Call {
	call, share := command.NewCall(spec, args, 2), f.programFor(partition)
	share.commands = command.AppendToProgram(share.commands, args, 2)
	share.calls = append(share.calls, call)
	return call
}

// Prepend inserts a command before the commands of each partition that has any. Replies omits it.
func (f *Fanout) Prepend(spec *command.Spec, args [][]byte) {
	first := command.AppendToProgram(nil, args, 2)
	for _, share := range f.programs {
		share.commands = slices.Concat(first, share.commands)
		share.calls = slices.Insert(share.calls, 0, command.NewCall(spec, args, 2))
	}
}

// programFor returns the program of a partition, creating it if necessary.
func (f *Fanout) programFor(partition uint32) *partitionProgram {
	i, found := slices.BinarySearchFunc(f.programs, partition, func(f *partitionProgram, p uint32) int { return int(f.partition) - int(p) })
	if !found {
		f.programs = slices.Insert(f.programs, i, &partitionProgram{partition: partition})
	}
	return f.programs[i]
}

// of returns the program of a partition, or nil. f may be nil.
func (f *Fanout) of(partition uint32) *partitionProgram {
	if f != nil {
		for _, share := range f.programs {
			if share.partition == partition {
				return share
			}
		}
	}
	return nil
}

// Commands returns the encoded commands of a partition, for EncodeProgram. f may be nil.
func (f *Fanout) Commands(partition uint32) []byte {
	if p := f.of(partition); p != nil {
		return p.commands
	}
	return nil
}

// Calls returns the calls of a partition, in order. f may be nil.
func (f *Fanout) Calls(partition uint32) []*command.Call {
	if p := f.of(partition); p != nil {
		return p.calls
	}
	return nil
}

// SetReplies distributes the reply to a partition's program to its calls, and reports whether the reply was well formed. f may
// be nil.
func (f *Fanout) SetReplies(partition uint32, reply []byte) bool {
	return f.of(partition).setReplies(reply)
}

func (p *partitionProgram) setReplies(reply []byte) bool {
	if p == nil {
		return true
	}
	elements, ok := command.Elements(reply)
	if !ok || len(elements) != len(p.calls) {
		return false
	}
	p.setElements(elements)
	return true
}

// SetElements is like SetReplies for the replies to the first commands of a program.
func (f *Fanout) SetElements(partition uint32, elements [][]byte) {
	f.of(partition).setElements(elements)
}

func (p *partitionProgram) setElements(elements [][]byte) {
	for i, e := range elements {
		p.calls[i].Out.Buf = e[:len(e):len(e)]
	}
}

// NeedsReplies reports whether Replies depends on the reply to a partition's program. It does unless the program has only parts of
// split commands that reply OK. A command that was not split has no other source for its reply, and may have failed.
func (f *Fanout) NeedsReplies(partition uint32) bool {
	return slices.ContainsFunc(f.commands, func(c fanoutCommand) bool {
		isImplied := c.call.Spec.Merge == command.MergeOK && c.parts[0].Call != c.call
		return !isImplied && slices.ContainsFunc(c.parts, func(p Part) bool { return p.Partition == partition })
	})
}

// Replies returns the merged reply of each command, in order. The programs for which NeedsReplies is true must have their replies.
func (f *Fanout) Replies() [][]byte {
	out := make([][]byte, len(f.commands))
	for i, c := range f.commands {
		if c.parts[0].Call != c.call {
			mergeReplies(c.call, c.parts)
		}
		out[i] = c.call.Out.Buf
	}
	return out
}
