package hashes

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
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
		_, f := newSampler(c, &h).draw()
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
		sampleWriter{sampler: newSampler(c, &h), withValues: withValues, r: r, from: len(r.Buf)}.write(count)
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
func (w sampleWriter) write(count int64) {
	n := int64(w.h.Len())
	switch {
	case n == 0 || count == 0:
		w.r.Array(0)
	case count < 0 && !w.r.MayFit(-count, w.minFieldBytes(-count), replyTooLargeHint):
	case count < 0:
		w.begin(-count)
		for more := true; more && count < 0; count++ {
			_, f := w.draw()
			more = w.add(f)
		}
	case count <= n/4:
		w.begin(count)
		w.sampleByRejection(int(count))
	default:
		w.begin(min(count, n))
		w.sampleByScan(int(min(count, n)), int(n))
	}
}

// minFieldBytes returns a lower bound on the reply size of each of count randomly drawn fields.
func (w sampleWriter) minFieldBytes(count int64) int {
	return command.Shortest(count, w.h.StoredLen(), func(index int) int {
		switch f, live := w.h.At(index); {
		case !live:
			return command.MaxReplyBytes
		case w.withValues:
			return len(f.Name) + len(f.Value) + len("$0\r\n\r\n")
		default:
			return len(f.Name)
		}
	})
}

// sampleByRejection draws fields until it has count distinct ones.
func (w sampleWriter) sampleByRejection(count int) {
	seen := make(map[int]struct{}, count)
	for len(seen) < count {
		index, f := w.draw()
		if _, again := seen[index]; again {
			continue
		}
		if seen[index] = struct{}{}; !w.add(f) {
			return
		}
	}
}

// sampleByScan selects count of the n fields in a single pass (Knuth's Algorithm S).
func (w sampleWriter) sampleByScan(count, n int) {
	w.h.Each(func(f keyspace.Field) bool {
		chosen := w.c.ChooseIndex(n) < count
		n--
		if chosen {
			count--
		}
		return (!chosen || w.add(f)) && count > 0
	})
}

func (w sampleWriter) begin(count int64) {
	if w.withValues && w.r.Proto < 3 {
		count *= 2
	}
	w.r.Array(int(count))
}

// add appends a field and reports whether the reply is within the size limit.
func (w sampleWriter) add(f keyspace.Field) bool {
	if w.withValues && w.r.Proto >= 3 {
		w.r.Array(2)
	}
	w.r.Bulk(f.Name)
	if w.withValues {
		w.r.Bulk(f.Value)
	}
	return w.r.Fits(w.from, replyTooLargeHint)
}

// sampler draws fields uniformly at random from a non-empty hash.
type sampler struct {
	c *command.Context
	h *keyspace.Hash
	// liveIndexes lists the unexpired fields. It is set only if most fields have expired.
	liveIndexes []int
}

func newSampler(c *command.Context, h *keyspace.Hash) sampler {
	u := sampler{c: c, h: h}
	if h.Len() < h.StoredLen()/2 {
		u.liveIndexes = h.LiveIndexes()
	}
	return u
}

// draw returns a random unexpired field and its index.
func (s sampler) draw() (index int, f keyspace.Field) {
	if s.liveIndexes != nil {
		index = s.liveIndexes[s.c.ChooseIndex(len(s.liveIndexes))]
		f, _ = s.h.At(index)
		return index, f
	}
	for live := false; !live; {
		index = s.c.ChooseIndex(s.h.StoredLen())
		f, live = s.h.At(index)
	}
	return index, f
}
