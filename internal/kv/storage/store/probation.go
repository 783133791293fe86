package store

import (
	"math/bits"
	"slices"
)

// The LFU policies use S3-FIFO (Yang et al., SOSP 2023), with a clock in place of the main queue. A new key enters a FIFO queue,
// and is evicted at its end unless it has been used. Keys that are used once therefore do not displace the others. A key that
// returns soon after its eviction skips the queue.
//
// The queue's share of the keys adapts to the workload. It grows when a key returns that it has only just evicted, and shrinks
// when the same happens to the clock.
const (
	initialProbationShare = 0.1
	minProbationShare     = 0.02
	maxProbationShare     = 0.9
	// A key was only just evicted if it is among the last 1/recentShare of the number of keys.
	recentShare = 10
)

// probation is the queue of new keys, and the memory of evicted ones.
type probation struct {
	tags  []uint32 // the queue is tags[head:]; it includes keys that have been deleted since
	head  int
	share float64
	// failed has the tags that the last choice of victims took from the queue, in the order of their eviction.
	failed []uint32

	ghosts []ghost // by hash; a newer one replaces an older one
	// evictions counts the evictions by the clock (0) and by the queue (1).
	evictions [2]uint64
}

// ghost remembers an evicted key; 0 means no key.
//
//	31          17     16     15         0
//	+-------------+--------+-------------+
//	| fingerprint | origin | eviction no.|
//	+-------------+--------+-------------+
type ghost uint32

const ghostOriginShift, ghostFingerprintShift = 16, 17

func (p *probation) len() int { return len(p.tags) - p.head }

func (p *probation) memory() int64 { return 4 * int64(cap(p.tags)+len(p.ghosts)) }

func (p *probation) push(tag uint32) {
	if n := p.len(); len(p.tags) == cap(p.tags) {
		p.tags, p.head = append(make([]uint32, 0, n+n/4+64), p.tags[p.head:]...), 0
	}
	p.tags = append(p.tags, tag)
}

func (p *probation) oldest() uint32 { return p.tags[p.head] }

func (p *probation) pop() { p.head++ }

// hasFailed reports whether a key that is being evicted was taken from the queue. An eviction skips a few of its keys at most.
func (p *probation) hasFailed(tag uint32) bool {
	const maxSkipped = 16
	i := slices.Index(p.failed[:min(len(p.failed), maxSkipped)], tag)
	p.failed = p.failed[i+1:]
	return i >= 0
}

// ghostOf returns the table entry for a hash, and the hash's fingerprint.
func (p *probation) ghostOf(hash uint64) (entry *ghost, fingerprint ghost) {
	return &p.ghosts[uint64(uint32(hash))*uint64(len(p.ghosts))>>32], max(ghost(hash>>32)&(1<<15-1), 1)
}

// clockShift scales eviction numbers so that 16 bits cover many times the lifetime of a ghost.
func (p *probation) clockShift() int { return max(bits.Len(uint(len(p.ghosts)))-10, 0) }

// remember records an eviction from a store with that many keys.
func (p *probation) remember(hash uint64, fromQueue bool, keys int) {
	if len(p.ghosts) < keys/3*2 || len(p.ghosts) > 2*keys+64 || p.ghosts == nil {
		p.ghosts = make([]ghost, keys+64)
	}
	origin := 0
	if fromQueue {
		origin = 1
	}
	p.evictions[origin]++
	entry, fingerprint := p.ghostOf(hash)
	*entry = fingerprint<<ghostFingerprintShift | ghost(origin)<<ghostOriginShift | ghost(uint16(p.evictions[origin]>>p.clockShift()))
}

// hasReturned reports whether a new key was evicted not long ago, and adapts the share.
func (p *probation) hasReturned(hash uint64) bool {
	if p.ghosts == nil {
		return false
	}
	entry, fingerprint := p.ghostOf(hash)
	g := *entry
	if g>>ghostFingerprintShift != fingerprint {
		return false
	}
	*entry = 0
	origin, shift := g>>ghostOriginShift&1, p.clockShift()
	if age := int(uint16(p.evictions[origin]>>shift)-uint16(g)) << shift; age <= len(p.ghosts)/recentShare {
		step := (2*float64(origin) - 1) / float64(len(p.ghosts))
		p.share = min(max(p.share+step, minProbationShare), maxProbationShare)
	}
	return true
}
