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
		_, f := newSampler(&h).draw()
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
	if h, ok := c.Hash(args[1], r); ok && !c.ShouldOffload(int(max(count, -count))) {
		sampleWriter{sampler: newSampler(&h), withValues: withValues, r: r, from: len(r.Buf)}.write(count)
	}
}

// sampleWriter writes random fields to a reply that starts at offset from.
type sampleWriter struct {
	sampler
	withValues bool
	r          *command.Reply
	from       int
}

// write appends up to count distinct fields or, if count is negative, -count fields that may repeat.
func (d sampleWriter) write(count int64) {
	n := int64(d.h.Len())
	switch {
	case n == 0 || count == 0:
		d.r.Array(0)
	case count < 0 && !d.r.MayFit(-count, d.minFieldBytes(-count), replyTooLargeHint):
	case count < 0:
		d.begin(-count)
		for more := true; more && count < 0; count++ {
			_, f := d.draw()
			more = d.add(f)
		}
	case count <= n/4:
		d.begin(count)
		d.sampleByRejection(int(count))
	default:
		d.begin(min(count, n))
		d.sampleByScan(int(min(count, n)), int(n))
	}
}

// minFieldBytes returns a lower bound on the reply size of each of count randomly drawn fields.
func (d sampleWriter) minFieldBytes(count int64) int {
	return command.Shortest(count, d.h.StoredLen(), func(index int) int {
		switch f, live := d.h.At(index); {
		case !live:
			return command.MaxReplyBytes
		case d.withValues:
			return len(f.Name) + len(f.Value) + len("$0\r\n\r\n")
		default:
			return len(f.Name)
		}
	})
}

// sampleByRejection draws fields until it has count distinct ones.
func (d sampleWriter) sampleByRejection(count int) {
	seen := make(map[int]struct{}, count)
	for len(seen) < count {
		index, f := d.draw()
		if _, again := seen[index]; again {
			continue
		}
		if seen[index] = struct{}{}; !d.add(f) {
			return
		}
	}
}

// sampleByScan selects count of the n fields in a single pass (Knuth's Algorithm S).
func (d sampleWriter) sampleByScan(count, n int) {
	d.h.Each(func(f keyspace.Field) bool {
		chosen := command.UniformInt(rand.Uint64(), n) < count
		n--
		if chosen {
			count--
		}
		return (!chosen || d.add(f)) && count > 0
	})
}

func (d sampleWriter) begin(count int64) {
	if d.withValues && d.r.Proto < 3 {
		count *= 2
	}
	d.r.Array(int(count))
}

// add appends a field and reports whether the reply is within the size limit.
func (d sampleWriter) add(f keyspace.Field) bool {
	if d.withValues && d.r.Proto >= 3 {
		d.r.Array(2)
	}
	d.r.Bulk(f.Name)
	if d.withValues {
		d.r.Bulk(f.Value)
	}
	return d.r.Fits(d.from, replyTooLargeHint)
}

// sampler draws fields uniformly at random from a non-empty hash.
type sampler struct {
	h *keyspace.Hash
	// liveIndexes lists the unexpired fields. It is set only if most fields have expired.
	liveIndexes []int
}

func newSampler(h *keyspace.Hash) sampler {
	u := sampler{h: h}
	if h.Len() < h.StoredLen()/2 {
		u.liveIndexes = h.LiveIndexes()
	}
	return u
}

// draw returns a random unexpired field and its index.
func (u sampler) draw() (index int, f keyspace.Field) {
	if u.liveIndexes != nil {
		index = u.liveIndexes[rand.IntN(len(u.liveIndexes))]
		f, _ = u.h.At(index)
		return index, f
	}
	for live := false; !live; {
		index = rand.IntN(u.h.StoredLen())
		f, live = u.h.At(index)
	}
	return index, f
}
