package backups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// If a snapshot could not wait for the archive (see archive_sending.go), its recipient lacks entries that it would have to archive as the
// leader. A former leader therefore archives its log once more, and its replica is not removed until it has. A merged partition soon has
// no leader and no replicas at all, so each of its replicas does the same.

const (
	// removalWait is how long one request to remove a replica waits for that. The coordinator's calls time out after two seconds.
	removalWait = 1800 * time.Millisecond
	// maxRemovalDelay limits the total delay: a slow bucket must not stop a rebalance. The gap then leads to a new backup.
	maxRemovalDelay = time.Minute
)

// tenures tracks the partitions that this node leads, or has led without archiving their last entries.
type tenures struct {
	mu     sync.Mutex
	serial uint64
	open   map[uint32]tenure
	merged map[uint32]bool // see beginMerged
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

// beginMerged begins a last tenure for a merged partition, unless it has done so before.
func (t *tenures) beginMerged(partition uint32) {
	t.mu.Lock()
	isNew := !t.merged[partition]
	if t.merged == nil {
		t.merged = map[uint32]bool{}
	}
	t.merged[partition] = true
	t.mu.Unlock()
	if isNew {
		t.begin(partition)
	}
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
	return isOpen && now-open.awaited < maxRemovalDelay.Nanoseconds()
}

// LeaderChanged implements service.Service.
func (a *Archiver) LeaderChanged(partition uint32, leading bool) {
	if leading {
		a.tenures.begin(partition)
	}
}

// shipFormer archives the remaining entries of the partitions that this node no longer leads.
func (a *Archiver) shipFormer(ctx context.Context, clusterID string) error {
	ended := a.tenures.all()
	positions, _ := a.replicaPositions()
	slots := a.router.Map().SlotMap()
	var rest []shipTarget
	for _, p := range slices.Sorted(maps.Keys(ended)) {
		switch s := positions[p]; {
		case s.Term != 0 && !s.Frozen: // a frozen partition is deleted while it still has a leader
			delete(ended, p)
		case s.Applied > 0 && !s.Frozen && slots.IsMerged(p) && !a.shipped[p].Frozen: // it has yet to apply the end of its log
			delete(ended, p)
		case s.Applied > a.shipped[p].Last:
			rest = append(rest, shipTarget{s, 0})
		}
	}
	if len(rest) > 0 {
		if err := a.ship(ctx, clusterID, rest); err != nil {
			return err
		}
	}
	a.tenures.end(ended)
	return nil
}

// AwaitRelease returns nil when the archive no longer needs this node's replica of a partition. If archiving is failing anyway, it
// waits only for a merged partition, whose entries no other replica will keep.
func (a *Archiver) AwaitRelease(ctx context.Context, partition uint32) error {
	m := a.router.Map()
	if !ArchivingEnabled(m) || a.openLocation == nil || a.isDrill() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, removalWait)
	defer cancel()
	isMerged := m.SlotMap().IsMerged(partition) && a.replicas.Get(partition) != nil
	if isMerged {
		a.tenures.beginMerged(partition)
	}
	for (isMerged || !a.failing.Load()) && a.tenures.delays(partition, a.rt.Clock.Monotonic()) {
		if a.awaitUrgentRound(ctx) != nil {
			return fmt.Errorf("partition %d: its last log entries are still being archived: %w", partition, cluster.ErrConflict)
		}
	}
	return nil
}
