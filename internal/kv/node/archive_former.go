package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A replica that was just created from a snapshot lacks the entries before it. If it becomes the leader it cannot archive them, so
// a former leader archives its log once more, and its replica is not removed until it has.

const (
	// removalWait is how long one request to remove a replica waits for that. The coordinator's calls time out after two seconds.
	removalWait = 1800 * time.Millisecond
	// removalPatience limits the total delay: a slow bucket must not stop a rebalance. The gap then leads to a new backup.
	removalPatience = time.Minute
)

// tenures tracks the partitions that this node leads, or has led without archiving their last entries.
type tenures struct {
	mu     sync.Mutex
	serial uint64
	open   map[uint32]tenure
}

type tenure struct {
	serial  uint64
	awaited int64 // monotonic, when a removal first waited for it; 0: never
}

func (t *tenures) begin(partition uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.serial++; t.open == nil {
		t.open = map[uint32]tenure{}
	}
	t.open[partition] = tenure{serial: t.serial}
}

func (t *tenures) all() map[uint32]tenure {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.open)
}

// end closes tenures, except where the node has been elected again since.
func (t *tenures) end(ended map[uint32]tenure) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.open, func(partition uint32, open tenure) bool { return ended[partition].serial == open.serial })
}

// delays reports whether the removal of a replica has to wait.
func (t *tenures) delays(partition uint32, now int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	open, isOpen := t.open[partition]
	if isOpen && open.awaited == 0 {
		open.awaited = now
		t.open[partition] = open
	}
	return isOpen && now-open.awaited < removalPatience.Nanoseconds()
}

// shipFormer archives the remaining entries of the partitions that this node no longer leads.
func (n *Node) shipFormer(ctx context.Context, clusterID string) error {
	a := &n.archive
	ended := a.tenures.all()
	stands, _ := n.replicaPositions()
	var rest []shipTarget
	for _, p := range slices.Sorted(maps.Keys(ended)) {
		switch s := stands[p]; {
		case s.Term != 0:
			delete(ended, p)
		case s.Applied > a.shipped[p].Last:
			rest = append(rest, shipTarget{s, 0})
		}
	}
	if len(rest) > 0 {
		if err := a.ship(ctx, n, clusterID, rest); err != nil {
			return err
		}
	}
	a.tenures.end(ended)
	return nil
}

// awaitArchive returns nil when the archive no longer needs this node's replica of a partition, or is failing anyway.
func (n *Node) awaitArchive(ctx context.Context, partition uint32) error {
	m, _ := n.Cluster()
	if !archivingEnabled(m) || n.opts.OpenBackups == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, removalWait)
	defer cancel()
	for a := &n.archive; !a.failing.Load() && a.tenures.delays(partition, n.clock.Monotonic()); {
		a.urgent.Store(true)
		n.signalHousekeeping()
		select {
		case <-time.After(n.timing.Tick):
		case <-ctx.Done():
			return fmt.Errorf("partition %d: its last log entries are still being archived: %w", partition, cluster.ErrConflict)
		}
	}
	return nil
}
