package store

import (
	"math/bits"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// expiry finds expired keys without a separate index. Each segment has a lower bound on its expiry times, and each
// entry has a bit that says whether its record has one. A segment is scanned once its bound has passed, which makes the
// bound exact. A store without expiring keys is never scanned.
type expiry struct {
	// earliest is a lower bound on all expiry times.
	earliest int64
	// position is the next segment of the current sweep. sweptEarliest is the lower bound for the segments already
	// swept.
	position      int
	sweptEarliest int64

	expirySum // of all keys
}

// expirySum is the count and 128-bit sum of a set of expiry times.
type expirySum struct {
	count     int
	high, low uint64
	// hashes counts the hashes with expiring fields among the same keys. The times of fields are not part of the sum.
	hashes int
}

func (x *expirySum) add(at int64) {
	if at == 0 {
		return
	}
	var carry uint64
	x.count++
	x.low, carry = bits.Add64(x.low, uint64(at), 0)
	x.high += carry
}

func (x *expirySum) addAll(o *expirySum) {
	var carry uint64
	x.count += o.count
	x.hashes += o.hashes
	x.low, carry = bits.Add64(x.low, o.low, 0)
	x.high += o.high + carry
}

func (x *expirySum) remove(at int64) {
	if at != 0 {
		x.subtract(&expirySum{count: 1, low: uint64(at)})
	}
}

func (x *expirySum) subtract(o *expirySum) {
	var borrow uint64
	x.count -= o.count
	x.hashes -= o.hashes
	x.low, borrow = bits.Sub64(x.low, o.low, 0)
	x.high -= o.high + borrow
}

func (x *expirySum) mean() int64 {
	if x.count == 0 {
		return 0
	}
	q, _ := bits.Div64(x.high, x.low, uint64(x.count)) // the mean of values below 2^63 is also below 2^63
	return int64(q)
}

// expiringHashes returns what a stored value contributes to expirySum.hashes. A hash with expiring fields is never cold.
func expiringHashes(storedKind Kind, value []byte) int {
	if storedKind == Hash && value[0]&expiryPresentFlag != 0 {
		return 1
	}
	return 0
}

func (r record) expiringHashes() int {
	if r == nil {
		return 0
	}
	return expiringHashes(r.storedKind(), r[r.valueStart():])
}

// addExpiringHashes changes the counts that include a key.
func (tb *table) addExpiringHashes(key []byte, n int) {
	if tb.expiry.hashes += n; n != 0 && ring.IsSinglePartition(key) {
		tb.databases.of(key).hashes += n
	}
}

// ExpiredKeys returns the number of keys deleted by expiry since this store was created or restored, and the store's
// revision at that time. The caller must hold the read lock.
func (s *Store) ExpiredKeys() (keys, since uint64) { return s.expiredKeys, s.startRevision }

func newExpiry() expiry { return expiry{earliest: noExpiry, sweptEarliest: noExpiry} }

const (
	// One call to Expired checks the bounds of at most sweepBounds segments and scans at most sweepSegments.
	sweepBounds   = 8192
	sweepSegments = 64
)

func (tb *table) lowerExpiryBounds(seg *segment, at int64) {
	if at == 0 {
		return
	}
	seg.earliest = min(seg.earliest, at)
	tb.expiry.earliest = min(tb.expiry.earliest, at)
	tb.expiry.sweptEarliest = min(tb.expiry.sweptEarliest, at)
}

// adjustSweepAfterMove is called after an insertion into or removal from a segment. If the segment split or merged,
// keys may have moved to a segment that the sweep has already passed.
func (tb *table) adjustSweepAfterMove(seg *segment) {
	tb.expiry.sweptEarliest = min(tb.expiry.sweptEarliest, seg.earliest)
}

// Expired calls fn for up to limit keys that have expired, or have expired elements, at now (Unix milliseconds), and
// reports whether there may be more. The next call resumes where this one stopped, so keys that are not deleted are
// returned again in the next sweep. The work per call is bounded, and negligible if nothing has expired. fn must not
// modify the store. The caller must hold the write lock.
func (s *Store) Expired(now int64, limit int, fn func(key []byte)) (more bool) {
	if s.expiry.earliest >= now {
		return false
	}
	for bounds, scanned := 0, 0; s.expiry.position < len(s.index.segments); bounds++ {
		if bounds == sweepBounds || scanned == sweepSegments || limit <= 0 {
			return true
		}
		seg := &s.index.segments[s.expiry.position]
		if seg.slots != nil && seg.earliest < now {
			scanned++
			limit -= s.expiredIn(seg, now, fn)
		}
		if seg.slots != nil {
			s.expiry.sweptEarliest = min(s.expiry.sweptEarliest, seg.earliest)
		}
		s.expiry.position++
	}
	s.expiry.earliest = s.expiry.sweptEarliest
	s.expiry.position, s.expiry.sweptEarliest = 0, noExpiry
	return s.expiry.earliest < now
}

// IsSweeping reports whether the next call to Expired continues a sweep. Otherwise that call starts a new sweep and may
// repeat keys from the last call. The caller must hold the read lock.
func (s *Store) IsSweeping() bool { return s.expiry.position > 0 }

// expiredIn calls fn for the expired keys of a segment and makes its bound exact.
func (s *Store) expiredIn(seg *segment, now int64, fn func(key []byte)) (found int) {
	seg.earliest = noExpiry
	for _, e := range seg.slots {
		if !e.expires() {
			continue
		}
		r := s.ownRecord(e)
		if r == nil {
			continue
		}
		at := r.nextExpiry()
		seg.earliest = min(seg.earliest, at)
		if at < now {
			found++
			fn(r.key())
		}
	}
	return found
}
