package capacity

import (
	"sync/atomic"
	"time"
)

// Garbage may fill the memory that live data leaves below the limit, and at least 1/minGarbageShare of the limit. Of
// this allowance, in eighths:
const (
	minGarbageShare = 20
	// compactTo is what writes compact down to.
	compactTo = 3
	// Above collectAbove, stores compact without writes, and snapshots hurry.
	collectAbove = 4
	// Above slowAbove, while a snapshot pins garbage, the node applies writes more and more slowly. It gives out half
	// of the remaining allowance in slowHalf, two thirds in twice that time, and so on. So it never stalls, and never
	// exceeds the allowance, however long the snapshot takes.
	slowAbove = 5
	slowHalf  = int64(time.Second)
	// starvedAfter is when slowing down writes for a backup stops being reasonable.
	starvedAfter = int64(3 * time.Second)
)

// Garbage is the memory of a replica that is not live.
type Garbage struct {
	Bytes int64
	// Frozen is set while a snapshot is open; Compactable while compaction has work to do.
	Frozen, Compactable bool
}

// Pressure tells replicas how hard to work for memory.
type Pressure struct {
	// Divisor: dead records should take at most 1/Divisor of a store.
	Divisor int
	// Collect is set if garbage should be freed now, without waiting for writes.
	Collect bool
	// NearlyFull is set if some node of the cluster is close to refusing writes, so expired keys should go at once.
	NearlyFull bool
}

// Usage is the memory of all replicas of this node, in bytes.
type Usage struct {
	Live, Garbage int64
	Peak          int64 // of Live
	Limit         int64 // 0: none
}

// heap keeps the totals of this node's replicas.
type heap struct {
	Usage
	footprint           atomic.Int64 // Live plus Garbage
	frozen, compactable int          // replicas
	// slowed is set since slowedAt, when there were slowedFrom bytes of garbage.
	slowed               bool
	slowedAt, slowedFrom int64
	blockedAt            int64 // when a write last had to wait
}

// add counts a replica in, or out if sign is -1.
func (h *heap) add(r *local, sign int) {
	h.Live += int64(sign) * r.Live
	h.Garbage += int64(sign) * r.garbage.Bytes
	if r.garbage.Frozen {
		h.frozen += sign
	}
	if r.garbage.Compactable {
		h.compactable += sign
	}
}

// publish follows a change of the totals.
func (h *heap) publish() {
	h.Peak, h.slowed = max(h.Peak, h.Live), h.slowed && h.frozen > 0
	h.footprint.Store(h.Live + h.Garbage)
}

func (h *heap) allowance() int64 { return max(h.Limit-h.Live, h.Limit/minGarbageShare, 8) }

func (h *heap) isAbove(eighths int64) bool { return h.Limit > 0 && h.Garbage > h.allowance()/8*eighths }

func (h *heap) divisor() int {
	if h.Limit == 0 {
		return 0
	}
	return int(min(h.Live/(h.allowance()/8*compactTo), 1000)) + 1
}

// mustSlowDown tells whether writes have to wait for a snapshot to make progress.
func (h *heap) mustSlowDown(now int64) bool {
	if h.frozen == 0 || !h.isAbove(slowAbove) {
		h.slowed = false
		return false
	}
	if !h.slowed {
		h.slowed, h.slowedAt, h.slowedFrom = true, now, h.Garbage
	}
	allowance, elapsed := h.allowance(), float64(now-h.slowedAt)
	from := min(h.slowedFrom, allowance)
	if h.Garbage <= from+int64(float64(allowance-from)*elapsed/(elapsed+float64(slowHalf))) {
		return false
	}
	h.blockedAt = now
	return true
}

// isExhausted tells whether the process is about to be killed: a container has 4/3 of the limit.
func (h *heap) isExhausted() bool { return h.Limit > 0 && h.Live+h.Garbage > h.Limit+h.Limit/6 }

// Usage returns the memory of this node's replicas.
func (l *Ledger) Usage() Usage {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.heap.Usage
}

// Footprint returns the live memory plus the garbage of this node's replicas. It takes no lock.
func (l *Ledger) Footprint() uint64 { return uint64(l.heap.footprint.Load()) }

// MayApply tells whether followers may apply entries now. If not, their logs keep them until a snapshot has released
// its garbage; the leader does not wait for that.
func (l *Ledger) MayApply(now int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.heap.mustSlowDown(now)
}

// MaySnapshot tells whether now is a good time to begin a snapshot, which pins the garbage that exists.
func (l *Ledger) MaySnapshot() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.self.Disk.Tight || l.heap.compactable == 0 || !l.heap.isAbove(collectAbove)
}

// SnapshotsShouldHurry tells whether writes wait, or soon will, for open snapshots to end.
func (l *Ledger) SnapshotsShouldHurry() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.self.Disk.Tight || l.heap.isAbove(collectAbove)
}

// IsStarved tells whether open snapshots have been slowing writes down for several seconds.
func (l *Ledger) IsStarved() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.heap.slowed && l.heap.blockedAt-l.heap.slowedAt > starvedAfter
}
