package legacygather

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// gatheredRevision exceeds every real key version, so a key with a higher version was modified in the temporary store.
const gatheredRevision = 1 << 58

// execution is one attempt. As a command.Workspace, it records the keys that were not gathered, and treats them as absent.
type execution struct {
	call     *Call
	commands []*command.Call
	by       Coordinator
	plan     *twophase.Plan

	known             map[string]bool // the keys that are gathered or missing
	missing, unlisted [][]byte        // keys and patterns
	isIncomplete      bool            // it has lacked something, and has no effect
}

// run loads the participants' values into a temporary store, executes the call there, and returns the commands that copy the modified
// keys back. It returns nil if the execution is incomplete.
func (x *execution) run(packed [][]byte) (writes *routing.Fanout, reply *command.Reply) {
	x.by.Offload()
	call, plan, st := x.call, x.plan, store.New(0)
	writes = routing.NewFanout(plan.Router)
	if failure := x.unpack(st, packed); failure != nil {
		return writes, &command.Reply{Buf: failure}
	}
	st.StartAtRevision(gatheredRevision)
	existed := map[string]bool{}
	plan.Grown = map[uint32]int64{}
	for _, at := range plan.Participants {
		for _, key := range at.Keys {
			it, exists := st.Get(key)
			if x.known[string(key)], existed[string(key)] = true, exists; exists {
				plan.Grown[at.Partition] -= st.ExactSizeOf(key, it)
			}
		}
	}
	c := &command.Context{
		Store: st, Partitions: 1, Databases: plan.Router.Databases, Table: call.Spec.Table(), Workspace: x, ServerQueries: &call.queries,
		CountsLookups: true,
	}
	c.Begin(&command.Batch{Now: call.Now, Micros: call.Micros, Proposer: call.Seed, Seq: 1})
	if slices.ContainsFunc(x.commands, func(c *command.Call) bool { return c.Spec.Group == "scripting" }) {
		x.by.CopyScripts(st)
	}
	reply = workspace.RunCall(c, call.Call, x.commands)
	if x.isIncomplete = len(x.missing)+len(x.unlisted) > 0 || call.queries.HasPending(); x.isIncomplete {
		return nil, nil
	}
	plan.Messages, plan.Lookups = c.Messages, c.Lookups
	for _, each := range x.commands {
		if isBroadcast(each) {
			writes.Add(each.Spec, each.Args, each.Out.Proto)
		}
	}
	for _, at := range plan.Participants {
		var changed [][]byte
		for _, key := range at.Keys {
			it, exists := st.Get(key)
			if exists {
				plan.Grown[at.Partition] += st.ExactSizeOf(key, it)
			}
			if exists && it.Version > gatheredRevision || !exists && existed[string(key)] {
				changed = append(changed, key)
			}
		}
		if len(changed) > 0 {
			twophase.Put(writes, st, changed)
		}
	}
	return writes, reply
}

// unpack loads the participants' replies into a store, or returns an error reply.
func (x *execution) unpack(st *store.Store, packed [][]byte) (failure []byte) {
	size := 0
	for i, reply := range packed {
		exported, ok := command.Text(reply)
		if ok {
			size += len(exported)
			_, err := store.Distribute(bytes.NewReader(exported), func([]byte) *store.Store { return st }, 0)
			ok = err == nil
		}
		switch {
		case size > command.MaxGatheredBytes+command.MaxGatheredBytes/8:
			return twophase.Refusal(twophase.ErrGatherTooLarge).Reply
		case !ok && reply[0] == '-':
			return reply
		case !ok:
			return twophase.Refusal(fmt.Sprint("ERR malformed data from partition ", x.plan.Participants[i].Partition)).Reply
		}
	}
	return nil
}

// isBroadcast reports whether a command is a write to all partitions that reads no keys, such as FLUSHALL or SCRIPT LOAD. It runs on
// the gathered keys, and again in each partition before they are written back.
func isBroadcast(c *command.Call) bool {
	_, lists := c.Spec.KeyPattern(c.Args)
	return c.Spec.Scope == command.Partitions && c.Spec.IsWrite() && !c.Spec.IsSwap() && !lists
}

func (x *execution) Load(key []byte) bool {
	if !x.known[string(key)] {
		x.known[string(key)], x.missing = true, append(x.missing, bytes.Clone(key))
	}
	return true
}

func (x *execution) LoadMatching(_ *command.Spec, pattern []byte) bool {
	if !x.call.listed[string(pattern)] {
		x.unlisted = append(x.unlisted, bytes.Clone(pattern))
	}
	return true
}

func (x *execution) Prepare(spec *command.Spec, args [][]byte) {
	spec.AnyKey(args, func(key []byte) bool { return !x.Load(key) })
}

func (*execution) Run(c *command.Context, spec *command.Spec, args [][]byte, r *command.Reply) {
	spec.Run(c, args, r)
}

func (*execution) Rollback()                                {}
func (*execution) RemoteString([]byte) command.RemoteString { return nil }
func (*execution) Reserve(int64)                            {}
func (*execution) CanFlushAll() bool                        { return false }
