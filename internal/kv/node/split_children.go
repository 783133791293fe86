package node

import (
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// splitQuietPeriod is the time without splits after which a series of splits is considered finished.
const splitQuietPeriod = 2 * time.Second

// newChildren holds the replicas of child partitions that have not written their first snapshot, and so pin their
// parents' logs. The snapshots are postponed until splitting has finished or the log is long; otherwise most keys would
// be written once per round of splits.
type newChildren struct {
	mu       sync.Mutex
	replicas []*replica.Replica
	lastBusy int64 // monotonic time of the last split, or of the memory reclamation that follows it
}

func (c *newChildren) add(r *replica.Replica, now int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replicas, c.lastBusy = append(c.replicas, r), now
}

// markBusy records that more splits may follow.
func (c *newChildren) markBusy(now int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastBusy = now
}

// isQuiet reports whether splitQuietPeriod has passed without splits or memory reclamation.
func (c *newChildren) isQuiet(now int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Duration(now-c.lastBusy) >= splitQuietPeriod
}

// take removes and returns the replicas if their snapshots are due.
func (c *newChildren) take(now int64, isUrgent bool) []*replica.Replica {
	if !isUrgent && !c.isQuiet(now) {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	due := c.replicas
	c.replicas = nil
	return due
}
