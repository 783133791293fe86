package twophase

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// gatheredRevision exceeds every real key version, so a key with a higher version was modified in the gathered store.
const gatheredRevision = 1 << 58

// gathered is the Workspace of a call whose keys were copied before it ran. Any other key is recorded and treated as absent. The
// attempt is then discarded, and repeated with that key.
type gathered struct {
	plan *Plan
	keys map[string]struct{}
}

// Load implements command.Workspace.
func (g *gathered) Load(key []byte) bool {
	if _, here := g.keys[string(key)]; !here {
		g.keys[string(key)] = struct{}{}
		g.plan.Missing = append(g.plan.Missing, bytes.Clone(key))
	}
	return true
}

// Prepare implements command.Workspace.
func (g *gathered) Prepare(spec *command.Spec, args [][]byte) {
	spec.AnyKey(args, func(key []byte) bool { return !g.Load(key) })
}

// Run implements command.Workspace.
func (*gathered) Run(c *command.Context, spec *command.Spec, args [][]byte, r *command.Reply) {
	spec.Run(c, args, r)
}

// Rollback implements command.Workspace.
func (*gathered) Rollback() {}

// RemoteString implements command.Workspace.
func (*gathered) RemoteString([]byte) command.RemoteString { return nil }

// CanFlushAll implements command.Workspace.
func (*gathered) CanFlushAll() bool { return false }

// LoadMatching implements command.Workspace.
func (g *gathered) LoadMatching(_ *command.Spec, pattern []byte) bool {
	if _, listed := g.plan.Listed[string(pattern)]; !listed {
		g.plan.Unlisted = append(g.plan.Unlisted, bytes.Clone(pattern))
	}
	return true
}

// runGathered loads the values exported in the read phase into a temporary store, executes the call there, and plans
// the writes that copy the modified keys back to their partitions.
func (p *Plan) runGathered() {
	p.writes, p.reply = routing.NewFanout(p.router), &command.Reply{Proto: p.call.Out.Proto}
	g := &gathered{plan: p, keys: map[string]struct{}{}}
	c := &command.Context{
		Store: store.New(0), Partitions: 1, Databases: p.router.Databases, Table: p.call.Spec.Table(),
		Workspace: g, ServerQueries: p.ServerQueries, CountsLookups: true,
	}
	size := 0
	for i, reply := range p.reads.Replies() {
		exported, ok := command.Text(reply)
		if ok {
			size += len(exported)
			_, err := store.Distribute(bytes.NewReader(exported), func([]byte) *store.Store { return c.Store }, 0)
			ok = err == nil
		}
		switch {
		case size > command.MaxGatheredBytes+command.MaxGatheredBytes/8:
			p.reply.Error(errGatherTooLarge)
			return
		case !ok && reply[0] == '-':
			p.reply.Buf = append(p.reply.Buf, reply...)
			return
		case !ok:
			p.reply.Error("ERR malformed data from partition " + strconv.Itoa(int(p.Participants[i].Partition)))
			return
		}
		for _, key := range p.Participants[i].keys {
			g.keys[string(key)] = struct{}{}
		}
	}
	c.Store.StartAtRevision(gatheredRevision)
	existed := map[string]bool{}
	for key := range g.keys {
		_, existed[key] = c.Store.Get([]byte(key))
	}
	c.Begin(&command.Batch{Now: p.now, Micros: p.Micros, Proposer: p.random, Seq: 1})
	p.measure(c.Store, -1)
	p.runIn(c)
	p.measure(c.Store, 1)
	if p.IsIncomplete() {
		return
	}
	p.Messages, p.Lookups = c.Messages, c.Lookups
	_, commands, _ := p.call.Commands()
	for _, each := range commands {
		if isBroadcast(each) {
			p.writes.Add(each.Spec, each.Args, each.Out.Proto)
		}
	}
	for _, at := range p.Participants {
		p.writeBack(c.Store, at, existed)
	}
}

// runIn executes the commands of the call.
func (p *Plan) runIn(c *command.Context) {
	_, commands, _ := p.call.Commands()
	if p.LoadScripts != nil && slices.ContainsFunc(commands, func(c *command.Call) bool { return c.Spec.Group == "scripting" }) {
		p.LoadScripts(c.Store)
	}
	p.reply = RunCall(c, p.call, commands)
}

// RunCall executes the commands of a call in a workspace, and returns the call's reply.
func RunCall(c *command.Context, call *command.Call, commands []*command.Call) *command.Reply {
	var shared command.Call // all commands use one reply, so that the size limit applies to their total
	shared.ChargeTo(call.Allowance())
	out, ends := &shared.Out, make([]int, len(commands))
	for i, each := range commands {
		if pattern, ok := each.Spec.KeyPattern(each.Args); ok {
			c.HasKeysMatching(each.Spec, pattern)
		}
		out.Proto = each.Out.Proto
		c.ExecuteWithin(each.Spec, each.Args, out)
		ends[i] = len(out.Buf)
	}
	replies, from := make([][]byte, len(commands)), 0
	for i, end := range ends {
		replies[i], from = out.Buf[from:end:end], end
	}
	joined := call.JoinReplies(replies)
	joined.Denials = out.Denials
	return joined
}

// writeBack plans the write that copies a participant's modified keys back to it.
func (p *Plan) writeBack(st *store.Store, participant *Participant, existed map[string]bool) {
	var changed [][]byte
	for _, key := range participant.keys {
		if it, exists := st.Get(key); exists && it.Version > gatheredRevision || !exists && existed[string(key)] {
			changed = append(changed, key)
		}
	}
	if len(changed) > 0 {
		p.writes.Add(putSpec, append([][]byte{[]byte(putSpec.Name), st.Export(changed)}, changed...), 2)
	}
}
