package streams

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// XPENDING key group [[IDLE min-idle-time] start end count [consumer]]
func xPending(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args) == 3 {
		if s, g, ok := openGroup(c, args[1], args[2], "", r); ok {
			pendingSummary(&s, &g, r)
		}
		return
	}
	if len(args) < 6 || len(args) > 9 {
		r.Error(command.ErrSyntax)
		return
	}
	var ok bool
	between, idle := args[3:], int64(0)
	if command.Is(args[3], "IDLE") {
		if idle, ok = command.IntArg(args[4], r); !ok {
			return
		}
		if between = args[5:]; len(between) < 3 {
			r.Error(command.ErrSyntax)
			return
		}
	}
	count, ok := command.IntArg(between[2], r)
	if !ok {
		return
	}
	first, ok := startArg(between[0], r)
	if !ok {
		return
	}
	last, ok := endArg(between[1], r)
	if !ok {
		return
	}
	s, g, ok := openGroup(c, args[1], args[2], "", r)
	if !ok {
		return
	}
	each := func(f func(*keyspace.Pending) bool) { s.EachPending(&g, first, f) }
	if len(between) > 3 {
		consumer, exists := s.Consumer(&g, between[3])
		if !exists {
			r.Array(0)
			return
		}
		each = func(f func(*keyspace.Pending) bool) { s.EachOwned(&g, &consumer, first, f) }
	}
	if c.ShouldOffload(int(min(count, int64(s.NumPending(&g))))) {
		return
	}
	found, n := command.Reply{}, int64(0)
	if count > 0 {
		each(func(p *keyspace.Pending) bool {
			if p.ID.Compare(last) > 0 {
				return false
			}
			c.CountWork(1)
			if since := c.Now - p.Delivered; idle == 0 || since >= idle || p.IsReleased() {
				if since = max(since, 0); p.IsReleased() {
					since = -1
				}
				found.Array(4)
				addID(&found, p.ID)
				found.Bulk(s.Owner(&g, p))
				found.Int(since)
				found.Int(int64(p.Count))
				n++
			}
			return n < count
		})
	}
	r.Array(int(n))
	r.Raw(found.Buf)
}

// pendingSummary replies with the number of a group's pending entries, their lowest and highest IDs, and the count per
// consumer.
func pendingSummary(s *keyspace.Stream, g *keyspace.Group, r *command.Reply) {
	n := s.NumPending(g)
	r.Array(4)
	r.Int(int64(n))
	if n == 0 {
		r.Null()
		r.Null()
		r.NullArray()
		return
	}
	s.EachPending(g, keyspace.ID{}, func(p *keyspace.Pending) bool {
		addID(r, p.ID)
		return false
	})
	addID(r, s.LastPending(g))
	consumers, found := command.Reply{}, 0
	s.EachConsumer(g, func(name []byte, consumer *keyspace.Consumer) bool {
		if owned := s.NumOwned(g, consumer); owned > 0 {
			consumers.Array(2)
			consumers.Bulk(name)
			consumers.BulkString(strconv.Itoa(owned))
			found++
		}
		return true
	})
	r.Array(found)
	r.Raw(consumers.Buf)
}
