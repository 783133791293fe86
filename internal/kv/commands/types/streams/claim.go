package streams

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// claimOptions selects the entries that a consumer claims and the delivery state to record for them.
type claimOptions struct {
	minIdle       int64 // in milliseconds
	deliveryTime  int64 // Unix milliseconds
	deliveryCount int64 // -1 increments the current count
	force         bool  // also claim entries that are not pending
	justID        bool
	last          keyspace.ID
}

// parse parses XCLAIM options. On failure it writes an error reply.
func (o *claimOptions) parse(c *command.Context, options [][]byte, r *command.Reply) (ok bool) {
	o.deliveryTime, o.deliveryCount = -1, -1
	number := func(arg []byte, name string) (int64, bool) {
		return command.IntBetween(arg, math.MinInt64, math.MaxInt64, "ERR Invalid "+name+" option argument for XCLAIM", r)
	}
	for ; len(options) > 0; options = options[1:] {
		more := len(options) > 1
		switch {
		case command.Is(options[0], "FORCE"):
			o.force = true
			continue
		case command.Is(options[0], "JUSTID"):
			o.justID = true
			continue
		case more && command.Is(options[0], "IDLE"):
			o.deliveryTime, ok = number(options[1], "IDLE")
			o.deliveryTime = c.Now - o.deliveryTime
		case more && command.Is(options[0], "TIME"):
			o.deliveryTime, ok = number(options[1], "TIME")
		case more && command.Is(options[0], "RETRYCOUNT"):
			o.deliveryCount, ok = number(options[1], "RETRYCOUNT")
		case more && command.Is(options[0], "LASTID"):
			o.last, ok = idArg(options[1], r)
		default:
			r.Error("ERR Unrecognized XCLAIM option '" + string(command.CString(options[0])) + "'")
			return false
		}
		if !ok {
			return false
		}
		options = options[1:]
	}
	if o.deliveryTime < 0 || o.deliveryTime > c.Now {
		o.deliveryTime = c.Now
	}
	return true
}

// XCLAIM key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds]
// [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]
func xClaim(c *command.Context, args [][]byte, r *command.Reply) {
	s, g, ok := openGroup(c, args[1], args[2], "", r)
	if !ok {
		return
	}
	idle, ok := command.IntBetween(args[4], math.MinInt64, math.MaxInt64, "ERR Invalid min-idle-time argument for XCLAIM", r)
	if !ok {
		return
	}
	x, options := claimOptions{minIdle: idle}, args[5:]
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
	consumer := touchConsumer(c, &s, &g, args[3])
	claimed, n := command.Reply{}, 0
	for _, id := range ids {
		p, isPending := s.Pending(&g, id)
		e, exists := s.Get(id)
		switch {
		case !exists:
			s.Acknowledge(&g, id) // the entry was deleted, so it is no longer pending
			continue
		case !isPending && !x.force, isPending && !x.isIdle(c, &p), len(claimed.Buf) > maxReadBytes:
			continue
		case !isPending:
			p = keyspace.Pending{ID: id, Count: 1}
		}
		x.reply(&claimed, &e)
		x.assign(c, &s, &g, &consumer, args[3], p)
		n++
	}
	s.Save()
	r.Array(n)
	r.Raw(claimed.Buf)
}

// isIdle reports whether a pending entry may be claimed.
func (o *claimOptions) isIdle(c *command.Context, p *keyspace.Pending) bool {
	return o.minIdle <= 0 || p.IsReleased() || c.Now-p.Delivered >= o.minIdle
}

func (o *claimOptions) reply(r *command.Reply, e *keyspace.StreamEntry) {
	if o.justID {
		addID(r, e.ID)
	} else {
		addEntry(r, e)
	}
}

// assign transfers a pending entry to the consumer.
func (o *claimOptions) assign(
	c *command.Context, s *keyspace.Stream, g *keyspace.Group, consumer *keyspace.Consumer, name []byte, p keyspace.Pending,
) {
	switch p.Delivered = o.deliveryTime; {
	case o.deliveryCount >= 0:
		p.Count = uint64(o.deliveryCount)
	case !o.justID:
		p.Count = g.NextCount(p.Count)
	}
	s.Deliver(g, consumer, p)
	if consumer.Active != c.Now {
		consumer.Active = c.Now
		s.PutConsumer(g, name, consumer)
	}
}

// defaultClaimCount is the COUNT of XAUTOCLAIM without that option.
const defaultClaimCount = 100

// maxClaimCount is the largest COUNT that Redis accepts.
const maxClaimCount = math.MaxInt64 / 16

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
	x, count := claimOptions{minIdle: idle, deliveryTime: c.Now, deliveryCount: -1}, int64(defaultClaimCount)
	for options := args[6:]; len(options) > 0; options = options[1:] {
		switch {
		case len(options) > 1 && command.Is(options[0], "COUNT"):
			if count, ok = command.IntBetween(options[1], 1, maxClaimCount, "ERR COUNT must be > 0", r); !ok {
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
	consumer := touchConsumer(c, &s, &g, args[3])
	var taken []keyspace.Pending
	var deleted []keyspace.ID
	var next keyspace.ID
	claimed, scanned := command.Reply{}, int64(0)
	s.EachPending(&g, start, func(p *keyspace.Pending) bool {
		if scanned/10 >= count || int64(len(taken)+len(deleted)) >= count || len(claimed.Buf) > maxReadBytes {
			next = p.ID
			return false
		}
		scanned++
		if e, exists := s.Get(p.ID); !exists {
			deleted = append(deleted, p.ID)
		} else if x.isIdle(c, p) {
			taken = append(taken, *p)
			x.reply(&claimed, &e)
		}
		return true
	})
	const stepsPerEntry = 12
	c.CountWork(scanned * stepsPerEntry)
	for _, id := range deleted {
		s.Acknowledge(&g, id)
	}
	for _, p := range taken {
		x.assign(c, &s, &g, &consumer, args[3], p)
	}
	s.Save()
	r.Array(3)
	addID(r, next)
	r.Array(len(taken))
	r.Raw(claimed.Buf)
	r.Array(len(deleted))
	for _, id := range deleted {
		addID(r, id)
	}
}
