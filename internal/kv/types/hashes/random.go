package hashes

import (
	"math"
	"math/rand/v2"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
)

// HRANDFIELD key [count [WITHVALUES]]
func randomField(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args) > 2 {
		randomFields(c, args, r)
		return
	}
	h, ok := c.Hash(args[1], r)
	switch {
	case !ok:
	case h.Len() == 0:
		r.Null()
	default:
		_, f := newUrn(&h).draw()
		r.Bulk(f.Name)
	}
}

func randomFields(c *command.Context, args [][]byte, r *command.Reply) {
	count, ok := command.IntBetween(args[2], -math.MaxInt64, math.MaxInt64, "", r)
	if !ok {
		return
	}
	withValues := len(args) == 4 && command.Is(args[3], "WITHVALUES")
	switch {
	case len(args) > 3 && !withValues:
		r.Error(command.ErrSyntax)
		return
	case withValues && (count < -math.MaxInt64/2 || count > math.MaxInt64/2):
		r.Error("ERR value is out of range")
		return
	}
	if h, ok := c.Hash(args[1], r); ok && !c.TakesLong(int(max(count, -count))) {
		drawing{urn: newUrn(&h), withValues: withValues, r: r, from: len(r.Buf)}.fields(count)
	}
}

// drawing is random fields on their way into a reply that began at from.
type drawing struct {
	urn
	withValues bool
	r          *command.Reply
	from       int
}

// fields adds so many fields, each at most once; or if count is negative as many as that says,
// of which some may come several times.
func (d drawing) fields(count int64) {
	n := int64(d.h.Len())
	switch {
	case n == 0 || count == 0:
		d.r.Array(0)
	case count < 0 && !d.r.MayFit(-count, d.shortest(-count), fewer):
	case count < 0:
		d.begin(-count)
		for more := true; more && count < 0; count++ {
			_, f := d.draw()
			more = d.add(f)
		}
	case count <= n/4:
		d.begin(count)
		d.few(int(count))
	default:
		d.begin(min(count, n))
		d.many(int(min(count, n)), int(n))
	}
}

// shortest returns a lower bound of the bytes that one of count drawn fields takes.
func (d drawing) shortest(count int64) int {
	return command.Shortest(count, d.h.Places(), func(place int) int {
		switch f, lives := d.h.At(place); {
		case !lives:
			return command.MaxReplyBytes
		case d.withValues:
			return len(f.Name) + len(f.Value) + len("$0\r\n\r\n")
		default:
			return len(f.Name)
		}
	})
}

// few draws until it has so many different fields.
func (d drawing) few(count int) {
	seen := make(map[int]struct{}, count)
	for len(seen) < count {
		place, f := d.draw()
		if _, again := seen[place]; again {
			continue
		}
		if seen[place] = struct{}{}; !d.add(f) {
			return
		}
	}
}

// many chooses so many of the n fields while it passes them (Knuth's algorithm S).
func (d drawing) many(count, n int) {
	d.h.Each(func(f keyspace.Field) bool {
		chosen := command.Below(rand.Uint64(), n) < count
		n--
		if chosen {
			count--
		}
		return (!chosen || d.add(f)) && count > 0
	})
}

func (d drawing) begin(count int64) {
	if d.withValues && d.r.Proto < 3 {
		count *= 2
	}
	d.r.Array(int(count))
}

// add tells whether the reply is not too long.
func (d drawing) add(f keyspace.Field) bool {
	if d.withValues && d.r.Proto >= 3 {
		d.r.Array(2)
	}
	d.r.Bulk(f.Name)
	if d.withValues {
		d.r.Bulk(f.Value)
	}
	return d.r.Fits(d.from, fewer)
}

// urn is a hash to draw fields from, each with the same chance. It must not be empty.
type urn struct {
	h *keyspace.Hash
	// living are the places of fields that have not expired, if those are few among the others.
	living []int
}

func newUrn(h *keyspace.Hash) urn {
	u := urn{h: h}
	if h.Len() < h.Places()/2 {
		u.living = h.Living()
	}
	return u
}

// draw returns a field and its place.
func (u urn) draw() (place int, f keyspace.Field) {
	if u.living != nil {
		place = u.living[rand.IntN(len(u.living))]
		f, _ = u.h.At(place)
		return place, f
	}
	for lives := false; !lives; {
		place = rand.IntN(u.h.Places())
		f, lives = u.h.At(place)
	}
	return place, f
}
