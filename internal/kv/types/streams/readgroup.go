package streams

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
)

// openGroup opens a stream and looks up a group. If either is missing, it writes an error reply with ending appended.
func openGroup(c *command.Context, key, name []byte, ending string, r *command.Reply) (s keyspace.Stream, g keyspace.Group, ok bool) {
	if s, ok = c.Stream(key, r); !ok {
		return s, g, false
	}
	if s.Exists() {
		g, ok = s.Group(name)
	}
	if !s.Exists() || !ok {
		r.Error("NOGROUP No such key '" + string(command.KeyName(key)) + "' or consumer group '" + string(name) + "'" + ending)
		return s, g, false
	}
	return s, g, true
}

const inReadGroup = " in XREADGROUP with GROUP option"

// touchConsumer returns a consumer, creating it if needed, and updates its seen time. A caller that modifies the result
// must store it with PutConsumer.
func touchConsumer(c *command.Context, s *keyspace.Stream, g *keyspace.Group, name []byte) keyspace.Consumer {
	consumer, exists := s.Consumer(g, name)
	if !exists {
		consumer.Active = -1
	}
	consumer.Seen = c.Now
	s.PutConsumer(g, name, &consumer)
	return consumer
}

// XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] id [id ...]
//
// The handler replies null instead of blocking.
func xReadGroup(c *command.Context, args [][]byte, r *command.Reply) {
	x, ok := parseReadArgs(args, r)
	if !ok {
		return
	}
	for i, key := range x.keys {
		if _, _, ok := openGroup(c, key, x.group, inReadGroup, r); !ok {
			return
		}
		if id := string(x.ids[i]); id == "$" || id == "+" {
			r.Error("ERR The " + id + " ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer " +
				"by specifying a proper ID, or use the > ID to get new messages. The " + id + " ID would just return an empty result set.")
			return
		}
		if !isUndeliveredID(x.ids[i]) {
			if _, ok := idArg(x.ids[i], r); !ok {
				return
			}
		}
	}
	a := readReply{Reply: command.Reply{Proto: r.Proto, Buf: c.Scratch()}}
	for i, key := range x.keys {
		s, g, _ := openGroup(c, key, x.group, "", r) // reopen, because a key may be repeated
		consumer := touchConsumer(c, &s, &g, x.consumer)
		if isUndeliveredID(x.ids[i]) {
			x.deliver(c, &s, &g, &consumer, key, &a)
		} else {
			after, _ := parseID(x.ids[i], 0, true)
			x.redeliver(c, &s, &g, &consumer, key, after, &a)
		}
		s.Save()
	}
	a.end(r)
	c.KeepScratch(a.Buf)
}

// deliver sends a consumer entries that have not yet been delivered to its group.
func (x *readArgs) deliver(c *command.Context, s *keyspace.Stream, g *keyspace.Group, consumer *keyspace.Consumer, key []byte, a *readReply) {
	n := s.Len() - s.CountBefore(g.Last, true)
	if x.count > 0 {
		n = min(n, x.count)
	}
	if n <= 0 || a.isFull() {
		return
	}
	var ids []keyspace.ID
	a.begin(key)
	a.addAfter(s, g.Last, n, func(e *keyspace.StreamEntry) { ids = append(ids, e.ID) })
	first := s.First()
	for _, id := range ids {
		if g.Read >= 0 && g.Last.Compare(first) >= 0 && !s.HasGap(g.Last) {
			g.Read++
		} else {
			g.Read = s.AddedUpTo(id)
		}
		g.Last = id
		if !x.noAck {
			s.Deliver(g, consumer, keyspace.Pending{ID: id, Delivered: c.Now, Count: 1})
		}
	}
	if !x.noAck {
		consumer.Active = c.Now
		s.PutConsumer(g, x.consumer, consumer)
	}
	s.PutGroup(x.group, g)
}

// redeliver sends a consumer its pending entries after an ID.
func (x *readArgs) redeliver(c *command.Context, s *keyspace.Stream, g *keyspace.Group, consumer *keyspace.Consumer, key []byte, after keyspace.ID, a *readReply) {
	var again []keyspace.Pending
	entries, n := command.Reply{Proto: a.Proto}, 0
	from, _ := after.Next()
	s.EachOwned(g, consumer, from, func(p *keyspace.Pending) bool {
		if e, exists := s.Get(p.ID); exists {
			addEntry(&entries, &e)
			again = append(again, *p)
		} else {
			entries.Array(2)
			addID(&entries, p.ID)
			entries.NullArray()
		}
		n++
		return n != x.count && len(a.Buf)+len(entries.Buf) <= maxReadBytes
	})
	a.begin(key)
	a.Array(n)
	a.Buf = append(a.Buf, entries.Buf...)
	for _, p := range again {
		p.Delivered = c.Now
		p.Count++
		s.Deliver(g, consumer, p)
	}
}

// addLag appends the number of entries not yet delivered to a group, or null if it is unknown.
func addLag(r *command.Reply, s *keyspace.Stream, g *keyspace.Group) {
	r.BulkString("lag")
	if n, known := s.Lag(g); known {
		r.Int(n)
	} else {
		r.Null()
	}
}

// GroupOf returns the consumer group of a blocked XREADGROUP or probe call.
func GroupOf(args [][]byte) []byte {
	if string(args[0]) == probeName {
		return args[2]
	}
	x, _ := parseReadArgs(args, new(command.Reply))
	return x.group
}

// Available estimates how many identical XREADGROUP calls could complete now, with either entries or an error.
func Available(c *command.Context, args [][]byte) (n int) {
	group, keys := GroupOf(args), args[1:2]
	if string(args[0]) != probeName {
		x, _ := parseReadArgs(args, new(command.Reply))
		keys = x.keys
	}
	for _, key := range keys {
		s, g, ok := openGroup(c, key, group, "", new(command.Reply))
		if !ok {
			return math.MaxInt
		}
		n += s.Len() - s.CountBefore(g.Last, true)
	}
	return n
}
