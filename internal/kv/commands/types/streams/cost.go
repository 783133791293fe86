package streams

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The writes here can return the same large entry again and again, and no average would show one. So their Spec.Cost visits the entries.

const (
	// pendingBytes is the memory of a pending entry.
	pendingBytes = 64
	// The size of an entry and of a field in a reply, besides their text.
	entryFraming, fieldFraming = 32, 12
)

// replyMeter adds up the entries of a reply.
type replyMeter struct {
	bytes int64
	left  int64 // entries that the current stream may still add; 0 or less without a limit
	// onlyIDs is set by the option JUSTID.
	onlyIDs bool
}

// add reports whether more entries may follow.
func (m *replyMeter) add(e *keyspace.StreamEntry) bool {
	m.bytes += entryFraming
	if !m.onlyIDs {
		e.Each(func(name, value []byte) { m.bytes += int64(fieldFraming + len(name) + len(value)) })
	}
	m.left--
	return m.left != 0 && !m.isFull()
}

func (m *replyMeter) isFull() bool { return m.bytes > command.MaxStreamReadBytes }

// pendingOf returns a function that is like add for the pending entries of a stream.
func (m *replyMeter) pendingOf(s *keyspace.Stream) func(*keyspace.Pending) bool {
	return func(p *keyspace.Pending) bool {
		e, _ := s.Get(p.ID) // a deleted one counts as empty
		return m.add(&e)
	}
}

// groupOf takes a missing group to have read nothing, because an earlier command of a transaction may create it.
func groupOf(c *command.Context, key, group []byte) (s keyspace.Stream, g keyspace.Group, hasStream bool) {
	s, ok := c.Stream(key, new(command.Reply))
	if !ok || !s.Exists() {
		return s, g, false
	}
	g, _ = s.Group(group)
	return s, g, true
}

func readGroupCost(st *store.Store, args [][]byte) command.Cost {
	c := &command.Context{Store: st}
	x, ok := parseReadArgs(c, args, new(command.Reply))
	var m replyMeter
	delivered := int64(0)
	for i := 0; ok && i < len(x.keys) && !m.isFull(); i++ {
		s, g, hasStream := groupOf(c, x.keys[i], x.group)
		if !hasStream {
			continue
		}
		m.left = int64(x.count)
		if isUndeliveredID(x.ids[i]) {
			delivered += m.addUndelivered(&s, &g, x.claims)
		} else if consumer, ok := s.Consumer(&g, x.consumer); ok {
			after, _ := parseID(x.ids[i], 0, true)
			s.EachOwned(&g, &consumer, after, m.pendingOf(&s))
		}
	}
	cost := command.CostOfReplyBytes(m.bytes)
	if ok && !x.noAck {
		cost.Lasting = delivered * pendingBytes
	}
	return cost
}

// addUndelivered adds the entries for the ID >, and returns how many of them are new. Any pending entry may be one that is claimed.
func (m *replyMeter) addUndelivered(s *keyspace.Stream, g *keyspace.Group, claims bool) (count int64) {
	limit := m.left
	if claims {
		s.EachPending(g, keyspace.ID{}, m.pendingOf(s))
		m.left = limit
	}
	if from, ok := g.Last.Next(); ok {
		s.Each(from, m.add)
	}
	return limit - m.left
}

func hasJustID(options [][]byte) bool {
	return slices.ContainsFunc(options, func(option []byte) bool { return command.Is(option, "JUSTID") })
}

func claimCost(st *store.Store, args [][]byte) command.Cost {
	s, _, hasStream := groupOf(&command.Context{Store: st}, args[1], args[2])
	m := replyMeter{onlyIDs: hasJustID(args[5:])}
	for i := 5; hasStream && i < len(args) && !m.isFull(); i++ {
		if id, ok := parseID(args[i], 0, true); ok {
			e, _ := s.Get(id)
			m.add(&e)
		}
	}
	return command.CostOfReplyBytes(m.bytes)
}

func autoClaimCost(st *store.Store, args [][]byte) command.Cost {
	s, g, hasStream := groupOf(&command.Context{Store: st}, args[1], args[2])
	start, ok := startArg(args[5], new(command.Reply))
	m := replyMeter{left: defaultClaimCount, onlyIDs: hasJustID(args[6:])}
	for i := 6; i+1 < len(args); i++ {
		if command.Is(args[i], "COUNT") {
			m.left, _ = command.ParseInt(args[i+1])
		}
	}
	if hasStream && ok && m.left > 0 {
		s.EachPending(&g, start, m.pendingOf(&s))
	}
	return command.CostOfReplyBytes(m.bytes)
}
