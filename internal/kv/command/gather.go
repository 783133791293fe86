package command

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/store"
)

// gatheredRevision exceeds every real key version, so a key with a higher version was modified in the gathered store.
const gatheredRevision = 1 << 58

// runGathered loads the values exported in the read phase into a temporary store, executes the call there, and plans
// the writes that copy the modified keys back to their partitions.
func (p *Plan) runGathered() {
	p.writes, p.reply = &Fanout{router: p.router}, &Reply{Proto: p.call.Out.Proto}
	c := &Context{Store: store.New(0), Partitions: 1, Databases: p.router.Databases, Table: p.call.Spec.table, gathered: map[string]struct{}{}, listed: p.Listed}
	c.serverQueries = p.ServerQueries
	size := 0
	for i, reply := range p.reads.replies() {
		exported, ok := Text(reply)
		if ok {
			size += len(exported)
			_, err := store.Distribute(bytes.NewReader(exported), func([]byte) *store.Store { return c.Store }, 0)
			ok = err == nil
		}
		switch {
		case size > MaxGatheredBytes+MaxGatheredBytes/8:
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
			c.gathered[string(key)] = struct{}{}
		}
	}
	c.Store.StartAtRevision(gatheredRevision)
	existed := map[string]bool{}
	for key := range c.gathered {
		_, existed[key] = c.Store.Get([]byte(key))
	}
	c.Begin(&Batch{Now: p.now, Proposer: p.random, Seq: 1})
	p.measure(c.Store, -1)
	p.runIn(c)
	p.measure(c.Store, 1)
	if p.Missing, p.Unlisted = c.missing, c.unlisted; p.IsIncomplete() {
		return
	}
	p.Messages = c.Messages
	for _, at := range p.Participants {
		p.writeBack(c.Store, at, existed)
	}
}

// runIn executes the commands of the call.
func (p *Plan) runIn(c *Context) {
	_, commands, _ := p.call.commands()
	if p.LoadScripts != nil && slices.ContainsFunc(commands, func(c *Call) bool { return c.Spec.Group == "scripting" }) {
		p.LoadScripts(c.Store)
	}
	replies := &Fanout{router: p.router}
	var out Reply // shared by all commands, so that the size limit applies to their total
	out.allowance = p.call.Allowance()
	ends := make([]int, len(commands))
	for i, command := range commands {
		if pattern, ok := command.Spec.KeyPattern(command.Args); ok {
			c.HasKeysMatching(pattern)
		}
		out.Proto = command.Out.Proto
		c.ExecuteWithin(command.Spec, command.Args, &out)
		ends[i] = len(out.Buf)
	}
	from := 0
	for i, command := range commands {
		command.Out.Buf, from = out.Buf[from:ends[i]:ends[i]], ends[i]
		replies.commands = append(replies.commands, fanoutCommand{call: command, parts: []Part{{Call: command}}})
	}
	p.reply = p.replyOf(replies)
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
		p.writes.add(putSpec, append([][]byte{[]byte(putSpec.Name), st.Export(changed)}, changed...), 2)
	}
}
