package streams

import (
	"math"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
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

// hasLongConsumerName reports whether XREADGROUP, XCLAIM or XAUTOCLAIM may create a consumer that needs notable memory. The options
// of XREADGROUP may come in any order, so it considers all arguments.
func hasLongConsumerName(args [][]byte) bool {
	const longName = 1 << 10
	return slices.ContainsFunc(args, func(arg []byte) bool { return len(arg) > longName })
}

// XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK]
// STREAMS key [key ...] id [id ...]
//
// The handler replies null instead of blocking.
func xReadGroup(c *command.Context, args [][]byte, r *command.Reply) {
	x, ok := parseReadArgs(c, args, r)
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
	a := readReply{Reply: command.Reply{Proto: r.Proto, Buf: c.Scratch()}, measuresAsRESP2: c.Allows(formats.Redis8)}
	var equivalents [][][]byte
	for i, key := range x.keys {
		s, g, _ := openGroup(c, key, x.group, "", r) // reopen, because a key may be repeated
		d := delivery{readArgs: &x, c: c, s: &s, g: &g, to: touchConsumer(c, &s, &g, x.consumer), key: key, reply: &a}
		switch {
		case !isUndeliveredID(x.ids[i]):
			after, _ := parseID(x.ids[i], 0, true)
			d.redeliver(after)
		case x.claims:
			d.claimAndDeliver()
		default:
			d.deliver()
		}
		s.Save()
		if c.Workspace != nil {
			equivalents = append(equivalents, d.equivalent(x.ids[i]))
		}
	}
	if a.isFull() {
		c.Equivalents = equivalents
	}
	a.end(r)
	c.KeepScratch(a.Buf)
}

// delivery is the part of an XREADGROUP call that reads one stream.
type delivery struct {
	*readArgs
	c     *command.Context
	s     *keyspace.Stream
	g     *keyspace.Group
	to    keyspace.Consumer
	key   []byte
	reply *readReply
	sent  int // entries
}

// afterAllIDs selects the pending entries after the highest ID but one. XREADGROUP takes the highest for >.
const afterAllIDs = "18446744073709551615-18446744073709551614"

// equivalent returns the XREADGROUP of this stream alone that has the effect of a completed delivery from id.
func (d *delivery) equivalent(id []byte) [][]byte {
	args := [][]byte{[]byte("XREADGROUP"), []byte("GROUP"), d.group, d.consumer, []byte("COUNT"), strconv.AppendInt(nil, int64(d.sent), 10)}
	if d.claims {
		args = append(args, []byte("CLAIM"), strconv.AppendInt(nil, d.minIdle, 10))
	}
	if d.noAck {
		args = append(args, []byte("NOACK"))
	}
	if d.sent == 0 { // COUNT 0 has no limit
		id = []byte(afterAllIDs)
	}
	return append(args, []byte("STREAMS"), d.key, id)
}

// deliver sends entries that have not yet been delivered to the group.
func (d *delivery) deliver() {
	n := undelivered(d.s, d.g)
	if d.count > 0 {
		n = min(n, d.count)
	}
	if n <= 0 || d.reply.isFull() {
		return
	}
	var ids []keyspace.ID
	d.reply.begin(d.key)
	d.reply.addAfter(d.s, d.g.Last, n, func(e *keyspace.StreamEntry) { ids = append(ids, e.ID) })
	d.sent = len(ids)
	d.advance(ids)
}

func undelivered(s *keyspace.Stream, g *keyspace.Group) int {
	return s.Len() - s.CountBefore(g.Last, true)
}

// advance records the first delivery of entries.
func (d *delivery) advance(ids []keyspace.ID) {
	s, g, first := d.s, d.g, d.s.First()
	for _, id := range ids {
		if g.Read >= 0 && g.Last.Compare(first) >= 0 && !s.HasGap(g.Last) {
			g.Read++
		} else {
			g.Read = s.AddedUpTo(id)
		}
		g.Last = id
		if !d.noAck {
			s.Deliver(g, &d.to, keyspace.Pending{ID: id, Delivered: d.c.Now, Count: 1})
		}
	}
	if !d.noAck {
		d.markActive()
	}
	s.PutGroup(d.group, g)
}

func (d *delivery) markActive() {
	d.to.Active = d.c.Now
	d.s.PutConsumer(d.g, d.consumer, &d.to)
}

// deliverAgain records another delivery of pending entries.
func (d *delivery) deliverAgain(entries []keyspace.Pending) {
	for _, p := range entries {
		p.Delivered, p.Count = d.c.Now, d.g.NextCount(p.Count)
		d.s.Deliver(d.g, &d.to, p)
	}
}

// claimAndDeliver sends the group's idle pending entries, followed by new ones. Each has its idle time and its number of earlier
// deliveries.
func (d *delivery) claimAndDeliver() {
	d.s.IndexByTime(d.group, d.g)
	if d.reply.isFull() {
		return
	}
	entries, n, more := d.reply.Nested(nil), 0, true
	add := func(e *keyspace.StreamEntry, idle int64, deliveries uint64) bool {
		entries.Array(4)
		addEntryParts(&entries, e)
		entries.Int(idle)
		entries.Int(int64(deliveries))
		n++
		more = n != d.count && d.reply.hasRoomAfter(entries.Len())
		return more
	}
	var claimed []keyspace.Pending
	eachIdle(d.s, d.g, d.c.Now, d.minIdle, func(p *keyspace.Pending, e *keyspace.StreamEntry) bool {
		claimed = append(claimed, *p)
		return add(e, d.c.Now-p.Delivered, p.Count)
	})
	var added []keyspace.ID
	if from, ok := d.g.Last.Next(); ok && more {
		d.s.Each(from, func(e *keyspace.StreamEntry) bool {
			added = append(added, e.ID)
			return add(e, 0, 0)
		})
	}
	if d.sent = n; n == 0 {
		return
	}
	d.reply.begin(d.key)
	d.reply.Array(n)
	d.reply.Join(&entries)
	if len(claimed) > 0 {
		d.deliverAgain(claimed)
		d.markActive()
	}
	if len(added) > 0 {
		d.advance(added)
	}
}

// eachIdle calls f for the pending entries of an indexed group that CLAIM takes, until f returns false. Deleted entries are skipped.
func eachIdle(s *keyspace.Stream, g *keyspace.Group, now, minIdle int64, f func(*keyspace.Pending, *keyspace.StreamEntry) bool) {
	s.EachByTime(g, func(p *keyspace.Pending) bool {
		if now-p.Delivered < minIdle {
			return false
		}
		e, exists := s.Get(p.ID)
		return !exists || f(p, &e)
	})
}

// redeliver sends the consumer its pending entries after an ID.
func (d *delivery) redeliver(after keyspace.ID) {
	var again []keyspace.Pending
	a := d.reply
	entries, n := command.Reply{Proto: a.Proto}, 0
	from, _ := after.Next()
	d.s.EachOwned(d.g, &d.to, from, func(p *keyspace.Pending) bool {
		if e, exists := d.s.Get(p.ID); exists {
			addEntry(&entries, &e)
			again = append(again, *p)
		} else {
			entries.Array(2)
			addID(&entries, p.ID)
			entries.NullArray()
			a.countSaved(len("*-1") - len("_"))
		}
		n++
		return n != d.count && a.hasRoomAfter(len(entries.Buf))
	})
	a.begin(d.key)
	a.Array(n)
	a.Buf = append(a.Buf, entries.Buf...)
	d.sent = n
	d.deliverAgain(again)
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

// Reader identifies the blocked group reads that compete for the same entries of a stream.
type Reader struct {
	Group string
	// Claims is set if the reads also take the entries that have been pending for MinIdle milliseconds. Such reads can become
	// ready without any change to the stream.
	Claims  bool
	MinIdle int64
}

// ReaderOf returns the reader of a blocked XREADGROUP or probe call.
func ReaderOf(args [][]byte) Reader {
	x := blockedArgs(args)
	return Reader{Group: string(x.group), Claims: x.claims, MinIdle: x.minIdle}
}

func blockedArgs(args [][]byte) (x readArgs) {
	if string(args[0]) != probeName {
		x, _ = parseReadArgs(nil, args, new(command.Reply))
		return x
	}
	if x.keys, x.group = args[1:2], args[2]; len(args) > 3 {
		x.minIdle, x.claims = command.ParseInt(args[3])
	}
	return x
}

// maxIdleCounted limits the idle entries that Available counts.
const maxIdleCounted = 64

// Available estimates how many identical XREADGROUP calls could complete now, with either entries or an error.
func Available(c *command.Context, args [][]byte) (n int) {
	x := blockedArgs(args)
	for _, key := range x.keys {
		s, g, ok := openGroup(c, key, x.group, "", new(command.Reply))
		if !ok {
			return math.MaxInt
		}
		switch n += undelivered(&s, &g); {
		case !x.claims:
		case !g.IsIndexed():
			n += min(s.NumPending(&g), 1) // the attempt builds the index
		default:
			eachIdle(&s, &g, c.Now, x.minIdle, func(*keyspace.Pending, *keyspace.StreamEntry) bool {
				n++
				return n < maxIdleCounted
			})
		}
	}
	return n
}
