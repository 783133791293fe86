package node

import (
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/replica"
)

// splitsCalm is for how long nothing was split when a run of splits counts as over.
const splitsCalm = 2 * time.Second

// newborn are the replicas of new partitions that have yet to write their first snapshot, which the logs of their parents
// wait for. They do so when the splits are over or the log is long: else most keys would be written once for each round.
type newborn struct {
	mu       sync.Mutex
	replicas []*replica.Replica
	lastBusy int64 // monotonic: when one came, or memory was given back, as after each round
}

func (b *newborn) add(r *replica.Replica, now int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.replicas, b.lastBusy = append(b.replicas, r), now
}

// notYet says that further splits may be waiting.
func (b *newborn) notYet(now int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastBusy = now
}

// isCalm tells whether nothing was split or given back for a while.
func (b *newborn) isCalm(now int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Duration(now-b.lastBusy) >= splitsCalm
}

// take returns and forgets them if their time has come.
func (b *newborn) take(now int64, isUrgent bool) []*replica.Replica {
	if !isUrgent && !b.isCalm(now) {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	due := b.replicas
	b.replicas = nil
	return due
}

// storeNewborn has new partitions write their first snapshots when it is time.
func (n *Node) storeNewborn(now int64, isUrgent bool) {
	for _, r := range n.newborn.take(now, isUrgent) {
		n.shardOf(r.Partition()).post(event{r: r, fn: r.Compact})
	}
}
