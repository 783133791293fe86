package streams

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// openExisting opens a stream that must exist. On failure it writes an error reply.
func openExisting(c *command.Context, key []byte, r *command.Reply) (s keyspace.Stream, ok bool) {
	if s, ok = c.Stream(key, r); ok && !s.Exists() {
		r.Error(command.ErrNoSuchKey)
		return s, false
	}
	return s, ok
}

func addNumber(r *command.Reply, name string, n int64) {
	r.BulkString(name)
	r.Int(n)
}

// addEntriesRead appends the number of entries that a group has read, or null if it is unknown.
func addEntriesRead(r *command.Reply, g *keyspace.Group) {
	r.BulkString("entries-read")
	if g.Read < 0 {
		r.Null()
	} else {
		r.Int(g.Read)
	}
}

func addNamedID(r *command.Reply, name string, id keyspace.ID) {
	r.BulkString(name)
	addID(r, id)
}

// XINFO STREAM key [FULL [COUNT count]]
func infoStream(c *command.Context, args [][]byte, r *command.Reply) {
	s, ok := openExisting(c, args[2], r)
	if !ok {
		return
	}
	options, count := args[3:], int64(10)
	if n := len(options); n != 0 && (n != 1 && n != 3 || !command.Is(options[0], "FULL") || n == 3 && !command.Is(options[1], "COUNT")) {
		subcommandError(args, r)
		return
	}
	if len(options) == 3 {
		if count, ok = command.IntArg(options[2], r); !ok {
			return
		}
		if count < 0 {
			count = 10
		}
	}
	isFull := len(options) > 0
	if isFull && count == 0 {
		count = math.MaxInt64
	}
	if isFull && c.ShouldOffload(int(min(count, int64(s.StoredLen())))) {
		return
	}
	// The fields of Redis 8 appear only once a stream uses the feature, because older clients reject fields that they do not know.
	fields := map[bool]int{false: 10, true: 9}[isFull]
	idempotency, hasIdempotency := s.Idempotency()
	if hasIdempotency {
		if fields += idempotencyFields; c.ShouldOffload(s.NumMessages()) {
			return
		}
	}
	begin := len(r.Buf)
	r.Map(fields)
	state, first := s.State(), s.First()
	removed := int64(state.Added) - int64(s.Len())
	nodes := int64(0)
	if s.Len() > 0 { // the node count in Redis, assuming no XDEL
		nodeEntries := int64(s.NodeEntries())
		nodes = (removed%nodeEntries + int64(s.Len()) + nodeEntries - 1) / nodeEntries
	}
	addNumber(r, "length", int64(s.Len()))
	addNumber(r, "radix-tree-keys", nodes)
	addNumber(r, "radix-tree-nodes", nodes+1)
	addNamedID(r, "last-generated-id", state.Last)
	addNamedID(r, "max-deleted-entry-id", state.Deleted)
	addNumber(r, "entries-added", int64(state.Added))
	addNamedID(r, "recorded-first-entry-id", first)
	if hasIdempotency {
		addIdempotencyInfo(c, &s, idempotency, r)
	}
	if isFull {
		addFullInfo(&s, count, r)
		r.Fits(begin, "use COUNT")
		return
	}
	addNumber(r, "groups", int64(s.Groups()))
	for _, edge := range []struct {
		name string
		id   keyspace.ID
	}{{"first-entry", first}, {"last-entry", s.LastEntryID()}} {
		r.BulkString(edge.name)
		if e, exists := s.Get(edge.id); exists {
			addEntry(r, &e)
		} else {
			r.Null()
		}
	}
}

// collectArray appends an array of at most limit replies. The each callback writes one reply at a time, calls add after
// each, and stops when add returns false.
func collectArray(r *command.Reply, limit int64, each func(add func() (more bool), r *command.Reply)) {
	replies, n := r.Nested(nil), int64(0)
	each(func() bool {
		n++
		return n < limit && replies.Len() <= command.MaxReplyBytes
	}, &replies)
	r.Array(int(n))
	r.Join(&replies)
}

// addFullInfo appends the entries and groups for XINFO STREAM FULL. Lists of entries are truncated to count.
func addFullInfo(s *keyspace.Stream, count int64, r *command.Reply) {
	r.BulkString("entries")
	collectArray(r, count, func(more func() bool, r *command.Reply) {
		s.Each(keyspace.ID{}, func(e *keyspace.StreamEntry) bool {
			addEntry(r, e)
			return more()
		})
	})
	r.BulkString("groups")
	collectArray(r, math.MaxInt64, func(more func() bool, r *command.Reply) {
		s.EachGroup(func(name []byte, g *keyspace.Group) bool {
			released := s.NumReleased(g)
			r.Map(7 + min(released, 1))
			r.BulkString("name")
			r.Bulk(name)
			addNamedID(r, "last-delivered-id", g.Last)
			addEntriesRead(r, g)
			addLag(r, s, g)
			addNumber(r, "pel-count", int64(s.NumPending(g)))
			if released > 0 {
				addNumber(r, "nacked-count", int64(released))
			}
			addPending(s, g, count, r)
			addConsumers(s, g, count, r)
			return more()
		})
	})
}

func addPending(s *keyspace.Stream, g *keyspace.Group, count int64, r *command.Reply) {
	r.BulkString("pending")
	collectArray(r, count, func(more func() bool, r *command.Reply) {
		s.EachPending(g, keyspace.ID{}, func(p *keyspace.Pending) bool {
			r.Array(4)
			addID(r, p.ID)
			r.Bulk(s.Owner(g, p))
			r.Int(p.Delivered)
			r.Int(int64(p.Count))
			return more()
		})
	})
}

func addConsumers(s *keyspace.Stream, g *keyspace.Group, count int64, r *command.Reply) {
	r.BulkString("consumers")
	collectArray(r, math.MaxInt64, func(more func() bool, r *command.Reply) {
		s.EachConsumer(g, func(name []byte, c *keyspace.Consumer) bool {
			r.Map(5)
			r.BulkString("name")
			r.Bulk(name)
			addNumber(r, "seen-time", c.Seen)
			addNumber(r, "active-time", c.Active)
			addNumber(r, "pel-count", int64(s.NumOwned(g, c)))
			r.BulkString("pending")
			collectArray(r, count, func(more func() bool, r *command.Reply) {
				s.EachOwned(g, c, keyspace.ID{}, func(p *keyspace.Pending) bool {
					r.Array(3)
					addID(r, p.ID)
					r.Int(p.Delivered)
					r.Int(int64(p.Count))
					return more()
				})
			})
			return more()
		})
	})
}

// XINFO GROUPS key
func infoGroups(c *command.Context, args [][]byte, r *command.Reply) {
	s, ok := openExisting(c, args[2], r)
	if !ok {
		return
	}
	collectArray(r, math.MaxInt64, func(more func() bool, r *command.Reply) {
		s.EachGroup(func(name []byte, g *keyspace.Group) bool {
			r.Map(6)
			r.BulkString("name")
			r.Bulk(name)
			addNumber(r, "consumers", int64(s.Consumers(g)))
			addNumber(r, "pending", int64(s.NumPending(g)))
			addNamedID(r, "last-delivered-id", g.Last)
			addEntriesRead(r, g)
			addLag(r, &s, g)
			return more()
		})
	})
}

// XINFO CONSUMERS key group
func infoConsumers(c *command.Context, args [][]byte, r *command.Reply) {
	s, ok := openExisting(c, args[2], r)
	if !ok {
		return
	}
	g, exists := s.Group(args[3])
	if !exists {
		noGroupError(args[2], args[3], r)
		return
	}
	collectArray(r, math.MaxInt64, func(more func() bool, r *command.Reply) {
		s.EachConsumer(&g, func(name []byte, consumer *keyspace.Consumer) bool {
			inactive := int64(-1)
			if consumer.Active >= 0 {
				inactive = c.Now - consumer.Active
			}
			r.Map(4)
			r.BulkString("name")
			r.Bulk(name)
			addNumber(r, "pending", int64(s.NumOwned(&g, consumer)))
			addNumber(r, "idle", max(c.Now-consumer.Seen, 0))
			addNumber(r, "inactive", inactive)
			return more()
		})
	})
}
