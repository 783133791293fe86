package backups

import (
	"sync"
	"time"
)

const (
	// The room for a snapshot set is an eighth of the evictable data after one abort, then a quarter, then half.
	maxRoomSteps = 3
	// A node evicts for snapshot sets only if at least 1/minEvictableShare of its limit can be evicted.
	minEvictableShare = 20
	// roomTTL is how long after its last snapshot set a node remembers how much room they need.
	roomTTL = int64(time.Minute)
	// holdTTL is how long the room stays free if the snapshot set is not requested again.
	holdTTL = int64(5 * time.Second)
	// evictionTimeout bounds the wait for eviction.
	evictionTimeout = 30 * time.Second
)

// snapshotHeadroom frees memory for the snapshots of a cache. Evicting a key that a snapshot pins frees nothing, so the room has to
// be made before the snapshots are taken. That happens only after a set was aborted, because most sets fit in the garbage
// allowance. It is safe for concurrent use.
type snapshotHeadroom struct {
	memory Memory

	mu      sync.Mutex
	steps   int    // sets that were recently aborted; this and the following fields are guarded by mu
	usedAt  int64  // when a set was last open or requested
	release func() // ends the hold; nil if there is none
	heldAt  int64
}

// grow records that a set was aborted for lack of memory, and reports whether the next one gets more room.
func (r *snapshotHeadroom) grow() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if u := r.memory.Usage(); r.steps == maxRoomSteps || u.Evictable <= u.Limit/minEvictableShare {
		return false
	}
	r.steps++
	return true
}

// prepare starts making room if it is needed, and reports whether the snapshots can be taken.
func (r *snapshotHeadroom) prepare(now int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.steps == 0 {
		return true
	}
	if r.usedAt = now; r.release == nil {
		r.release, r.heldAt = r.memory.Hold(r.memory.Usage().Evictable>>(maxRoomSteps+1-r.steps)), now
	}
	return r.memory.HoldsAreFree() || time.Duration(now-r.heldAt) > evictionTimeout
}

// handOver lets writes use the room, once all nodes have taken their snapshots.
func (r *snapshotHeadroom) handOver() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.endHold()
}

func (r *snapshotHeadroom) endHold() {
	if r.release != nil {
		r.release()
		r.release = nil
	}
}

// expire gives up room that is no longer needed.
func (r *snapshotHeadroom) expire(now int64, hasOpenSets bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if hasOpenSets {
		r.usedAt = now
	}
	if now-r.usedAt > holdTTL {
		r.endHold()
	}
	if now-r.usedAt > roomTTL {
		r.steps = 0
	}
}
