package tiering

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Stores do not track which file a deleted value was in. A snapshot visits every stub anyway, so it also counts the live bytes of each
// file, and proves which files are no longer needed. The cleaner therefore works in rounds:
//
//  1. When too much of the files is dead, it asks for snapshots of the stores that have lost many values since their last one.
//  2. It selects the emptiest files, and copies their live values to new ones.
//  3. It asks for snapshots of the stores that it has changed. The selected files are deleted once those are on stable storage.
const (
	// Cleaning starts when 1/deadShare of the files is dead, or 1/tightDeadShare if they have almost reached their limit.
	deadShare, tightDeadShare = 4, 32
	minDeadBytes              = 256 << 10
	// A file below 1/smallFileShare of the usual size is merged with others, however full it is.
	smallFileShare = 16

	checkInterval = int64(100 * time.Millisecond)
	idleInterval  = int64(time.Second)
	// snapshotTimeout bounds the wait for a replica that cannot take a snapshot now.
	snapshotTimeout = int64(30 * time.Second)
)

// cleaner frees the space of dead values.
type cleaner struct {
	*Service
	nextAt    int64 // monotonic
	isCounted bool  // the stores have been asked for snapshots in this round
	isDue     bool  // enough was dead at the last check
	// shared is how much more space the copies of collections would take if they did not share their leaves, as in a new replica.
	shared int64

	awaited  []awaitedSnapshot
	deadline int64

	selected map[uint32]bool
	queue    []target // the stores that have values in the selected files
	cursor   store.Cursor
	toCopy   int64 // from the selected files
	// copied is the size of the copies since the files were last within their limit. It is read without the lock.
	copied atomic.Int64
}

// pendingBytes returns the space that the cleaner is about to use, which the spiller must leave free.
func (c *cleaner) pendingBytes() int64 {
	if len(c.queue) == 0 {
		return 0
	}
	return max(c.toCopy, 0)
}

// awaitedSnapshot is a requested snapshot, with the store's store.TierUsage.Census at the time.
type awaitedSnapshot struct {
	target
	census uint64
}

func usageOf(t target) (u store.TierUsage) {
	t.state.View(func(st *store.Store) { u = st.Tiering.Usage() })
	return u
}

func fileUseOf(t target) (use map[uint32]int64) {
	t.state.View(func(st *store.Store) { use = st.Tiering.FileUse() })
	return use
}

// step does one step of a round, and reports whether the next can follow immediately.
func (c *cleaner) step() (more bool) {
	if len(c.queue) > 0 {
		c.copyBatch()
		return true
	}
	now := c.config.Runtime.Clock.Monotonic()
	if now < c.nextAt {
		return false
	}
	c.nextAt = now + checkInterval
	c.awaited = slices.DeleteFunc(c.awaited, func(a awaitedSnapshot) bool {
		return now > c.deadline || !c.isCurrent(a.target) || usageOf(a.target).Census != a.census
	})
	if len(c.awaited) > 0 {
		return false
	}
	all, total, share := c.targets(), c.files.Bytes(), int64(deadShare)
	limit := c.limit.Load()
	if total <= limit {
		c.copied.Store(0)
	}
	if total+c.shared >= limit-limit/8 {
		share = tightDeadShare
	}
	live := c.liveBytes(all, share)
	switch c.isDue = total > 0 && (live == 0 || total-live >= max(total/share, minDeadBytes)); {
	case !c.isDue:
	case !c.isCounted:
		c.isCounted = true
		c.countStale(all, share)
		return false
	case c.selectFiles(all, total, share):
		return true
	}
	c.isCounted, c.nextAt = false, now+idleInterval
	if share == tightDeadShare {
		c.nextAt = now + checkInterval // writes may be waiting for the space
	}
	return false
}

// liveBytes updates shared, and estimates how much of the files is in use. It returns 0 if only a snapshot can tell.
func (c *cleaner) liveBytes(all []target, share int64) (live int64) {
	isKnown := true
	c.shared = 0
	for _, t := range all {
		data, counted, excess := usageOf(t).ColdBytes, int64(0), int64(0)
		for number, bytes := range fileUseOf(t) {
			counted, excess = counted+bytes, excess+max(bytes-c.files.Size(number), 0)
		}
		live, c.shared = live+data-excess, c.shared+max(excess+data-counted, 0)
		isKnown = isKnown && (data <= counted || !isMiscounted(counted, data, share))
	}
	if !isKnown {
		return 0
	}
	return max(live, 0)
}

// isMiscounted reports whether the counts of a store's files are too far from the size of its cold data to select files by.
func isMiscounted(counted, data, share int64) bool {
	return max(counted-data, data-counted) > counted/(4*share)
}

// countStale asks for snapshots of the stores whose files are miscounted.
func (c *cleaner) countStale(all []target, share int64) {
	for _, t := range all {
		counted, data := int64(0), usageOf(t).ColdBytes
		for _, bytes := range fileUseOf(t) {
			counted += bytes
		}
		isStale := isMiscounted(counted, data, share)
		t.state.Update(func(st *store.Store) { st.Tiering.SealFile(!isStale) })
		if isStale {
			c.requestSnapshot(t)
		}
	}
}

func (c *cleaner) requestSnapshot(t target) {
	c.awaited = append(c.awaited, awaitedSnapshot{t, usageOf(t).Census})
	c.deadline = c.config.Runtime.Clock.Monotonic() + snapshotTimeout
	c.config.Replicas.Post(t.replica, t.replica.RewriteSnapshot)
}

// selectFiles selects the emptiest files, and queues their stores. It returns false if cleaning would free too little.
func (c *cleaner) selectFiles(all []target, total, share int64) bool {
	live, uses := map[uint32]int64{}, make([]map[uint32]int64, len(all))
	for i, t := range all {
		uses[i] = fileUseOf(t)
		for number, bytes := range uses[i] {
			if !c.found.Has(number) { // otherwise it could not be deleted
				live[number] += bytes
			}
		}
	}
	sizes, dead := map[uint32]int64{}, int64(0)
	for number, bytes := range live {
		sizes[number] = max(c.files.Size(number), bytes, 1)
		dead += sizes[number] - bytes
	}
	if dead < max(total/(2*share), minDeadBytes/2) {
		return false
	}
	fullness := func(number uint32) float64 { return float64(live[number]) / float64(sizes[number]) }
	// The copies take space until the snapshots are stored.
	headroom := min(max(min(c.limit.Load()-total, c.config.Spare()/2), 0)+c.config.FileBytes, max(total/4, c.config.FileBytes))
	c.selected, c.toCopy = map[uint32]bool{}, 0
	for _, number := range slices.SortedFunc(maps.Keys(live), func(a, b uint32) int {
		return cmp.Or(cmp.Compare(fullness(a), fullness(b)), cmp.Compare(a, b))
	}) {
		isNeeded := dead > total/(3*share) && live[number] < sizes[number]
		if (isNeeded || sizes[number] < c.config.FileBytes/smallFileShare) && (live[number] <= headroom || len(c.selected) == 0) {
			c.selected[number], headroom, dead = true, headroom-live[number], dead-(sizes[number]-live[number])
			c.toCopy += live[number]
		}
	}
	for i, t := range all {
		if slices.ContainsFunc(slices.Collect(maps.Keys(uses[i])), func(number uint32) bool { return c.selected[number] }) {
			c.queue = append(c.queue, t)
		}
	}
	return len(c.queue) > 0
}

// copyBatch copies some values of the first queued store out of the selected files.
func (c *cleaner) copyBatch() {
	t, complete := c.queue[0], false
	if !c.isCurrent(t) {
		c.dequeue()
		return
	}
	t.state.Update(func(st *store.Store) {
		complete = st.Tiering.CollectCold(&c.transfer, &c.cursor, func(number uint32) bool { return c.selected[number] })
	})
	if c.transfer.Read() != nil {
		return // the replica quarantines itself
	}
	if err := c.transfer.Write(); err != nil {
		c.config.Runtime.Logger.Warn("failed to clean the value files; will retry", "error", err)
		c.queue, complete = slices.Delete(c.queue, 1, len(c.queue)), true
		c.nextAt = c.config.Runtime.Clock.Monotonic() + idleInterval
	} else {
		c.metrics.cleaned.Add(uint64(c.transfer.Bytes()))
		c.copied.Add(c.transfer.Bytes())
		c.toCopy -= c.transfer.Bytes()
		c.install(t)
	}
	if complete {
		c.dequeue()
		c.requestSnapshot(t)
	}
}

// dequeue removes the first store from the queue. Reslicing would keep it in memory after its replica is removed.
func (c *cleaner) dequeue() { c.queue, c.cursor = slices.Delete(c.queue, 0, 1), store.Cursor{} }
