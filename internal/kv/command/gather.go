package command

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/store"
)

// gatheredRevision exceeds every real key version, so a key with a higher version was modified in the gathered store.
const gatheredRevision = 1 << 58

// runTogether loads the values exported in the read phase into a temporary store, executes the call there, and plans
// the writes that copy the modified keys back to their partitions.
func (p *Plan) runTogether() {
	p.act, p.answer = &Spread{router: p.router}, &Reply{Proto: p.call.Out.Proto}
	c := &Context{Store: store.New(0), Partitions: 1, Databases: p.router.Databases, Table: p.call.Spec.table, gathered: map[string]struct{}{}, listed: p.Listed}
	c.inquiries = p.Inquiries
	size := 0
	for i, reply := range p.look.replies() {
		parcel, ok := Text(reply)
		if ok {
			size += len(parcel)
			_, err := store.Distribute(bytes.NewReader(parcel), func([]byte) *store.Store { return c.Store }, 0)
			ok = err == nil
		}
		switch {
		case size > MaxGathered+MaxGathered/8:
			p.answer.Error(errGathered)
			return
		case !ok && reply[0] == '-':
			p.answer.Buf = append(p.answer.Buf, reply...)
			return
		case !ok:
			p.answer.Error("ERR malformed data from partition " + strconv.Itoa(int(p.Places[i].Partition)))
			return
		}
		for _, key := range p.Places[i].keys {
			c.gathered[string(key)] = struct{}{}
		}
	}
	c.Store.BeginAt(gatheredRevision)
	there := map[string]bool{}
	for key := range c.gathered {
		_, there[key] = c.Store.Get([]byte(key))
	}
	c.Begin(&Batch{Now: p.now, Proposer: p.random, Seq: 1})
	p.measure(c.Store, -1)
	p.runIn(c)
	p.measure(c.Store, 1)
	if p.Missing, p.Unlisted = c.missing, c.unlisted; p.IsIncomplete() {
		return
	}
	p.Messages = c.Messages
	for _, at := range p.Places {
		p.takeOver(c.Store, at, there)
	}
}

// runIn executes the commands of the call.
func (p *Plan) runIn(c *Context) {
	_, commands, _ := p.call.commands()
	if p.Library != nil && slices.ContainsFunc(commands, func(c *Call) bool { return c.Spec.Group == "scripting" }) {
		p.Library(c.Store)
	}
	replies := &Spread{router: p.router}
	var out Reply // shared by all commands, so that the size limit applies to their total
	out.allowance = p.call.Allowance()
	ends := make([]int, len(commands))
	for i, command := range commands {
		if pattern, ok := command.Spec.NamesAsked(command.Args); ok {
			c.HasNames(pattern)
		}
		out.Proto = command.Out.Proto
		c.ExecuteWithin(command.Spec, command.Args, &out)
		ends[i] = len(out.Buf)
	}
	from := 0
	for i, command := range commands {
		command.Out.Buf, from = out.Buf[from:ends[i]:ends[i]], ends[i]
		replies.whole = append(replies.whole, spreadCommand{call: command, parts: []Part{{Call: command}}})
	}
	p.answer = p.replyOf(replies)
}

// takeOver plans the write that copies a participant's modified keys back to it.
func (p *Plan) takeOver(st *store.Store, at *Place, wasThere map[string]bool) {
	var changed [][]byte
	for _, key := range at.keys {
		if it, is := st.Get(key); is && it.Version > gatheredRevision || !is && wasThere[string(key)] {
			changed = append(changed, key)
		}
	}
	if len(changed) > 0 {
		p.act.add(putSpec, append([][]byte{[]byte(putSpec.Name), st.Pack(changed)}, changed...), 2)
	}
}
