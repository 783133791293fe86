package store

import "math/bits"

// Keys that expire are found without a structure of their own: each segment knows
// a lower bound of the expiry times in it, and an entry knows whether its record
// has one. A segment is looked into when its bound has passed, and then gets an
// exact bound. A store without expiring keys is never looked at.
type expiry struct {
	// soonest is a lower bound of all expiry times.
	soonest int64
	// position is the number of the segment where the sweep goes on; sweep is
	// the lower bound for what it has passed.
	position int
	sweep    int64

	times // of all keys
}

// times is how many expiry times there are, and their sum.
type times struct {
	count     int
	high, low uint64
}

func (x *times) add(at int64) {
	if at == 0 {
		return
	}
	var carry uint64
	x.count++
	x.low, carry = bits.Add64(x.low, uint64(at), 0)
	x.high += carry
}

func (x *times) forget(at int64) {
	if at != 0 {
		x.subtract(&times{count: 1, low: uint64(at)})
	}
}

func (x *times) subtract(o *times) {
	var borrow uint64
	x.count -= o.count
	x.low, borrow = bits.Sub64(x.low, o.low, 0)
	x.high -= o.high + borrow
}

func (x *times) mean() int64 {
	if x.count == 0 {
		return 0
	}
	q, _ := bits.Div64(x.high, x.low, uint64(x.count)) // the mean of numbers below 2^63 is one, too
	return int64(q)
}

// EndedKeys returns how many keys have expired and were deleted since a revision of the store,
// which it returns as well: that at which this copy was made or restored. It needs the lock
// for reading.
func (s *Store) EndedKeys() (keys, since uint64) { return s.ended, s.born }

func newExpiry() expiry { return expiry{soonest: noExpiry, sweep: noExpiry} }

const (
	// One call looks at no more than this many segments' bounds, and into no
	// more than this many segments.
	sweepBounds   = 8192
	sweepSegments = 64
)

func (s *Store) noteExpiry(g *segment, at int64) {
	if at == 0 {
		return
	}
	g.soonest = min(g.soonest, at)
	s.expiry.soonest = min(s.expiry.soonest, at)
	s.expiry.sweep = min(s.expiry.sweep, at)
}

// noteMove is called with a segment after an insertion or removal in it. If that
// made it split or merge, keys may have come to a number that the sweep has
// already passed.
func (s *Store) noteMove(g *segment) { s.expiry.sweep = min(s.expiry.sweep, g.soonest) }

// Expired calls fn for up to limit keys that have expired at now (milliseconds
// since the Unix epoch), or of which elements have, and tells whether there may be more. The next call goes
// on where this one stopped, so keys that are not deleted meanwhile come again in
// the next round. What one call does is bounded; when nothing has expired it does
// next to nothing. It needs the lock for writing. fn must not change the store.
func (s *Store) Expired(now int64, limit int, fn func(key []byte)) (more bool) {
	if s.expiry.soonest >= now {
		return false
	}
	for bounds, looked := 0, 0; s.expiry.position < len(s.index.segments); bounds++ {
		if bounds == sweepBounds || looked == sweepSegments || limit <= 0 {
			return true
		}
		g := &s.index.segments[s.expiry.position]
		if g.slots != nil && g.soonest < now {
			looked++
			limit -= s.expiredIn(g, now, fn)
		}
		if g.slots != nil {
			s.expiry.sweep = min(s.expiry.sweep, g.soonest)
		}
		s.expiry.position++
	}
	s.expiry.soonest = s.expiry.sweep
	s.expiry.position, s.expiry.sweep = 0, noExpiry
	return s.expiry.soonest < now
}

// IsSweeping tells whether the next call of Expired continues a round. If not it starts one, and may find keys that the
// last call found. It needs the lock for reading.
func (s *Store) IsSweeping() bool { return s.expiry.position > 0 }

// expiredIn calls fn for the expired keys of a segment and makes its bound exact.
func (s *Store) expiredIn(g *segment, now int64, fn func(key []byte)) (found int) {
	g.soonest = noExpiry
	for _, e := range g.slots {
		if !e.expires() {
			continue
		}
		r := s.ownRecord(e)
		if r == nil {
			continue
		}
		at := r.due()
		g.soonest = min(g.soonest, at)
		if at < now {
			found++
			fn(r.key())
		}
	}
	return found
}
