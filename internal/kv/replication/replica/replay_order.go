package replica

import (
	"math"
	"slices"
	"sync"
)

// ReplayOrder keeps the replicas of a node near the same point in time while they replay their logs. Admission control has kept the
// sum of their sizes within the memory limit at each instant, but not the sum of their sizes at different instants.
//
// The replica with the oldest entry may always apply it. The others may run ahead, in parallel, until the data that they have added
// by doing so exceeds a share of the memory limit. It is safe for concurrent use.
type ReplayOrder struct {
	slack int64

	mu      sync.Mutex
	cursors []*replayCursor
}

// replaySlackShare is the fraction of the memory limit that replicas may add by running ahead.
const replaySlackShare = 8

// replayCursor is the position of one replica. Its fields are guarded by ReplayOrder.mu, and times are those of batches.
type replayCursor struct {
	wake func()

	next    int64 // no later than its next entry; caughtUp if it has none to replay
	last    int64 // of the last entry that it replayed
	ahead   int64 // bytes added by entries that are later than another replica's next
	waiting bool
}

const caughtUp = math.MaxInt64

// NewReplayOrder returns the order for a node's replicas. It returns nil, which imposes no order, if memoryLimit is 0.
func NewReplayOrder(memoryLimit int64) *ReplayOrder {
	if memoryLimit == 0 {
		return nil
	}
	return &ReplayOrder{slack: memoryLimit / replaySlackShare}
}

// hold records that a replica has, or may soon receive, entries from the given time on.
func (o *ReplayOrder) hold(c *replayCursor, from int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.move(c, from)
}

// mayApply reports whether a replica may apply an entry that is expected to add growth bytes. If not, it is woken later.
func (o *ReplayOrder) mayApply(c *replayCursor, at, growth int64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	c.waiting = false
	oldest, ahead := o.move(c, at)
	c.waiting = at > oldest && ahead+growth >= o.slack
	return !c.waiting
}

// applied records by how much the entry that mayApply allowed has changed the replica's size.
func (o *ReplayOrder) applied(c *replayCursor, growth int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	c.last, c.ahead = c.next, max(0, c.ahead+growth)
}

// move sets a cursor's next time and wakes the replicas that may now continue. It returns the oldest next time, and the bytes that
// later entries have added.
func (o *ReplayOrder) move(c *replayCursor, next int64) (oldest, ahead int64) {
	if !slices.Contains(o.cursors, c) {
		o.cursors = append(o.cursors, c)
	}
	c.next, oldest = next, caughtUp
	for _, x := range o.cursors {
		oldest = min(oldest, x.next)
	}
	before := int64(0)
	for _, x := range o.cursors {
		if before += x.ahead; x.last <= oldest {
			x.ahead = 0
		}
		ahead += x.ahead
	}
	for _, x := range o.cursors {
		if x.waiting && (x.next == oldest || before >= o.slack && ahead < o.slack) {
			x.waiting = false
			x.wake()
		}
	}
	o.cursors = slices.DeleteFunc(o.cursors, func(x *replayCursor) bool { return x.next == caughtUp && x.ahead == 0 })
	return oldest, ahead
}
