package streams

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
)

// claimOptions selects the entries that a consumer claims and the delivery state to record for them.
type claim struct {
	idle      int64 // in milliseconds
	delivered int64 // Unix milliseconds
	count     int64 // -1 increments the current count
	force     bool  // also claim entries that are not pending
	justID    bool
	last      keyspace.ID
}

// parse parses XCLAIM options. On failure it writes an error reply.
func (x *claim) parse(c *command.Context, options [][]byte, r *command.Reply) (ok bool) {
	x.delivered, x.count = -1, -1
	number := func(arg []byte, name string) (int64, bool) {
		return command.IntBetween(arg, math.MinInt64, math.MaxInt64, "ERR Invalid "+name+" option argument for XCLAIM", r)
	}
	for ; len(options) > 0; options = options[1:] {
		more := len(options) > 1
		switch {
		case command.Is(options[0], "FORCE"):
			x.force = true
			continue
		case command.Is(options[0], "JUSTID"):
			x.justID = true
			continue
		case more && command.Is(options[0], "IDLE"):
			x.delivered, ok = number(options[1], "IDLE")
			x.delivered = c.Now - x.delivered
		case more && command.Is(options[0], "TIME"):
			x.delivered, ok = number(options[1], "TIME")
		case more && command.Is(options[0], "RETRYCOUNT"):
			x.count, ok = number(options[1], "RETRYCOUNT")
		case more && command.Is(options[0], "LASTID"):
			x.last, ok = idArg(options[1], r)
		default:
			r.Error("ERR Unrecognized XCLAIM option '" + string(command.CString(options[0])) + "'")
			return false
		}
		if !ok {
			return false
		}
		options = options[1:]
	}
	if x.delivered < 0 || x.delivered > c.Now {
		x.delivered = c.Now
	}
	return true
}

// XCLAIM key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]
func xClaim(c *command.Context, args [][]byte, r *command.Reply) {
	s, g, ok := openGroup(c, args[1], args[2], "", r)
	if !ok {
		return
	}
	idle, ok := command.IntBetween(args[4], math.MinInt64, math.MaxInt64, "ERR Invalid min-idle-time argument for XCLAIM", r)
	if !ok {
		return
	}
	x, options := claim{idle: idle}, args[5:]
	var ids []keyspace.ID
	for ; len(options) > 0; options = options[1:] {
		id, isID := parseID(options[0], 0, true)
		if !isID {
			break
		}
		ids = append(ids, id)
	}
	if !x.parse(c, options, r) {
		return
	}
	if x.last.Compare(g.Last) > 0 {
		g.Last = x.last
		s.PutGroup(args[2], &g)
	}
	consumer := see(c, &s, &g, args[3])
	claimed, n := command.Reply{}, 0
	for _, id := range ids {
		p, isPending := s.Pending(&g, id)
		e, isThere := s.Get(id)
		switch {
		case !isThere:
			s.Acknowledge(&g, id) // the entry was deleted, so it is no longer pending
			continue
		case !isPending && !x.force, isPending && x.idle > 0 && c.Now-p.Delivered < x.idle, len(claimed.Buf) > readBytes:
			continue
		case !isPending:
			p = keyspace.Pending{ID: id, Count: 1}
		}
		x.add(&claimed, &e)
		x.take(c, &s, &g, &consumer, args[3], p)
		n++
	}
	s.Save()
	r.Array(n)
	r.Buf = append(r.Buf, claimed.Buf...)
}

func (x *claim) add(r *command.Reply, e *keyspace.StreamEntry) {
	if x.justID {
		addID(r, e.ID)
	} else {
		addEntry(r, e)
	}
}

// assign transfers a pending entry to the consumer.
func (x *claim) take(c *command.Context, s *keyspace.Stream, g *keyspace.Group, consumer *keyspace.Consumer, name []byte, p keyspace.Pending) {
	switch p.Delivered = x.delivered; {
	case x.count >= 0:
		p.Count = uint64(x.count)
	case !x.justID:
		p.Count++
	}
	s.Deliver(g, consumer, p)
	if consumer.Active != c.Now {
		consumer.Active = c.Now
		s.PutConsumer(g, name, consumer)
	}
}

// maxClaimCount is the largest COUNT that Redis accepts.
const mostClaimed = math.MaxInt64 / 16

// XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID]
func xAutoClaim(c *command.Context, args [][]byte, r *command.Reply) {
	idle, ok := command.IntBetween(args[4], math.MinInt64, math.MaxInt64, "ERR Invalid min-idle-time argument for XAUTOCLAIM", r)
	if !ok {
		return
	}
	start, ok := startArg(args[5], r)
	if !ok {
		return
	}
	x, count := claim{idle: idle, delivered: c.Now, count: -1}, int64(100)
	for options := args[6:]; len(options) > 0; options = options[1:] {
		switch {
		case len(options) > 1 && command.Is(options[0], "COUNT"):
			if count, ok = command.IntBetween(options[1], 1, mostClaimed, "ERR COUNT must be > 0", r); !ok {
				return
			}
			options = options[1:]
		case command.Is(options[0], "JUSTID"):
			x.justID = true
		default:
			r.Error(command.ErrSyntax)
			return
		}
	}
	s, g, ok := openGroup(c, args[1], args[2], "", r)
	if !ok {
		return
	}
	consumer := see(c, &s, &g, args[3])
	var taken []keyspace.Pending
	var deleted []keyspace.ID
	var next keyspace.ID
	claimed, looks := command.Reply{}, int64(0)
	s.EachPending(&g, start, func(p *keyspace.Pending) bool {
		if looks/10 >= count || int64(len(taken)+len(deleted)) >= count || len(claimed.Buf) > readBytes {
			next = p.ID
			return false
		}
		looks++
		if e, isThere := s.Get(p.ID); !isThere {
			deleted = append(deleted, p.ID)
		} else if x.idle <= 0 || c.Now-p.Delivered >= x.idle {
			taken = append(taken, *p)
			x.add(&claimed, &e)
		}
		return true
	})
	for _, id := range deleted {
		s.Acknowledge(&g, id)
	}
	for _, p := range taken {
		x.take(c, &s, &g, &consumer, args[3], p)
	}
	s.Save()
	r.Array(3)
	addID(r, next)
	r.Array(len(taken))
	r.Buf = append(r.Buf, claimed.Buf...)
	r.Array(len(deleted))
	for _, id := range deleted {
		addID(r, id)
	}
}
