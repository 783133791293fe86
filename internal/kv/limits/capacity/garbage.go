package capacity

import (
	"sync/atomic"
	"time"
)

// The garbage allowance is the memory between the live data and the limit, and at least 1/minGarbageShare of the limit.
// The thresholds below are in eighths of the allowance.
const (
	minGarbageShare = 20
	// compactTo is the target of the compaction that accompanies writes.
	compactTo = 3
	// Above collectAbove, stores compact even without writes, and snapshots are not paced.
	collectAbove = 4
	// Above slowAbove, while a snapshot pins garbage, the node increasingly throttles writes. It grants half of the
	// remaining allowance within slowHalf, two thirds within twice that time, and so on. It therefore never stalls and
	// never exceeds the allowance, however long the snapshot takes.
	slowAbove = 5
	slowHalf  = int64(time.Second)
	// starvedAfter is how long writes may reasonably be throttled for a backup.
	starvedAfter = int64(3 * time.Second)
)

// Garbage is the memory of a replica that is not live.
type Garbage struct {
	Bytes int64
	// Frozen is set while a snapshot is open; Compactable while compaction has work to do.
	Frozen, Compactable bool
}

// Pressure tells replicas how aggressively to reclaim memory.
type Pressure struct {
	// Divisor limits dead records to 1/Divisor of a store.
	Divisor int
	// Collect is set if garbage should be freed now, without waiting for writes.
	Collect bool
	// NearlyFull is set if any node is close to refusing writes, so expired keys should be deleted immediately.
	NearlyFull bool
	// ReplyBytes is the replica's share of the memory for the replies to writes with an idempotency key. 0 means no limit.
	ReplyBytes int64
	// CopyRoom is the memory that one log entry may take while a snapshot is open. 0 means no limit.
	CopyRoom int64
}

// replyShare is the part of the memory limit that ReplyBytes adds up to, as a divisor.
const replyShare = 16

// Usage is the memory of all replicas of this node, in bytes.
type Usage struct {
	Live, Garbage int64
	Peak          int64 // of Live
	Limit         int64 // 0: none
	Evictable     int64 // the part of Live that eviction can free
}

// heap keeps the totals of this node's replicas.
type heap struct {
	Usage
	footprint           atomic.Int64 // Live plus Garbage
	held                int64        // see hold.go
	tiering             tiering      // see tier.go
	runtimeLimit        int64        // see cache_space.go
	frozen, compactable int          // numbers of replicas
	// If throttled is set, throttling began at throttledAt with throttledFrom bytes of garbage.
	throttled                  bool
	throttledAt, throttledFrom int64
	blockedAt                  int64 // when a write last had to wait
}

// add adds a replica to the totals, or subtracts it if sign is -1.
func (h *heap) add(r *localReplica, sign int) {
	h.Live += int64(sign) * r.Live
	h.Garbage += int64(sign) * r.garbage.Bytes
	h.Evictable += int64(sign) * r.Eviction.Bytes
	if r.garbage.Frozen {
		h.frozen += sign
	}
	if r.garbage.Compactable {
		h.compactable += sign
	}
}

// publish updates the derived values after the totals have changed.
func (h *heap) publish() {
	h.Peak, h.throttled = max(h.Peak, h.Live), h.throttled && h.frozen > 0
	h.footprint.Store(h.Live + h.Garbage)
	h.publishSpill()
}

func (h *heap) allowance() int64 {
	free := h.Limit - h.Live - h.held
	if h.Evictable > 0 {
		free = h.cacheGarbage(free)
	}
	return max(free, h.Limit/minGarbageShare, 8)
}

// copyRoom returns Pressure.CopyRoom. It leaves half of a full pod's working memory to the entry's other needs.
func (h *heap) copyRoom() int64 {
	spare := SpareBytes(h.Limit, h.runtimeLimit)
	if spare == 0 {
		return 0
	}
	return spare/2 + max(h.Limit-h.Live-h.Garbage-h.held, 0)
}

func (h *heap) isAbove(eighths int64) bool { return h.Limit > 0 && h.Garbage > h.allowance()/8*eighths }

func (h *heap) divisor() int {
	if h.Limit == 0 {
		return 0
	}
	return int(min(h.Live/(h.allowance()/8*compactTo), 1000)) + 1
}

// shouldThrottle reports whether writes must wait for a snapshot to make progress.
func (h *heap) shouldThrottle(now int64) bool {
	if h.frozen == 0 || !h.isAbove(slowAbove) {
		h.throttled = false
		return false
	}
	if !h.throttled {
		h.throttled, h.throttledAt, h.throttledFrom = true, now, h.Garbage
	}
	allowance, elapsed := h.allowance(), float64(now-h.throttledAt)
	from := min(h.throttledFrom, allowance)
	if h.Garbage <= from+int64(float64(allowance-from)*elapsed/(elapsed+float64(slowHalf))) {
		return false
	}
	h.blockedAt = now
	return true
}

// isExhausted reports whether the process is close to an OOM kill. A container has 4/3 of the limit.
func (h *heap) isExhausted() bool { return h.Limit > 0 && h.Live+h.Garbage+h.held > h.Limit+h.Limit/6 }

// isCompact reports whether there is no garbage that should be freed now.
func (h *heap) isCompact() bool { return h.compactable == 0 || !h.isAbove(collectAbove) }

// Usage returns the memory of this node's replicas.
func (l *Ledger) Usage() Usage {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.heap.Usage
}

// Footprint returns the live memory plus the garbage of this node's replicas. It takes no lock.
func (l *Ledger) Footprint() uint64 { return uint64(l.heap.footprint.Load()) }

// MayApply reports whether followers may apply entries now. If not, the entries stay in their logs until a snapshot
// releases its garbage; the leader is not delayed.
func (l *Ledger) MayApply(now int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.heap.shouldThrottle(now)
}

// MaySnapshot reports whether now is a good time to start a snapshot, which pins the existing garbage.
func (l *Ledger) MaySnapshot() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.self.Disk.Tight || (l.heap.isCompact() && !l.heap.spillsForWrite())
}

// SnapshotsAreUrgent reports whether writes are waiting, or soon will be, for open snapshots to finish.
func (l *Ledger) SnapshotsAreUrgent() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.self.Disk.Tight || l.heap.isAbove(collectAbove) || l.heap.spillsForWrite()
}

// IsStarved reports whether open snapshots have been throttling writes for several seconds.
func (l *Ledger) IsStarved() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.heap.throttled && l.heap.blockedAt-l.heap.throttledAt > starvedAfter
}
