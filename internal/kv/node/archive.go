package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

const (
	// shipmentBytes is the target size of the entries in one archive object.
	shipmentBytes = 8 << 20
	// idleMarkerInterval is how often an idle node records in the archive that nothing was written.
	idleMarkerInterval = time.Minute
	// refreshInterval is how often a node checks what other nodes have shipped.
	refreshInterval = time.Minute
	// shipTimeout bounds one round.
	shipTimeout = 5 * time.Minute
)

// archive ships the logs of the partitions that this node leads to the backup location. Each round reads the newly
// committed entries from the log on disk. The shipped position of each partition is read back from the backup location,
// so a new leader continues where the old one stopped, and the local log only has to retain entries after it. Failures
// are retried and never block writes.
type archive struct {
	running atomic.Bool
	failing atomic.Bool // the last round failed
	urgent  atomic.Bool // the removal of a replica waits for shipFormer
	tenures tenures
	next    int64  // monotonic time of the next round; owned by housekeeping
	written uint64 // log bytes written as of the last round; owned by housekeeping

	// The remaining fields are owned by the running round.

	location       cluster.BackupDestination
	bucket         bucket.Bucket
	shipped        map[uint32]backup.LogPart // newest archived entries known to this node
	peersActive    bool                      // other nodes have shipped entries recently
	lastRefresh    int64                     // monotonic time of the last refreshShipped; 0 if never
	lastWrite      int64                     // monotonic time at which the last object was written
	applied        uint64                    // sum of the local applied indexes at that time
	wasIdle        bool                      // the sum was the same for the object before
	lastObjectTime time.Time                 // timestamp in the last object's name
	lastError      string                    // last error logged
}

// archivingEnabled reports whether m enables log archiving.
func archivingEnabled(m *cluster.Map) bool {
	return m != nil && m.Settings.Backups.Place.URL != "" && m.Settings.Backups.LogSeconds > 0 &&
		(m.Restore == nil || m.Restore.Finished)
}

// maybeArchiveLog starts a round if one is due.
func (n *Node) maybeArchiveLog(now int64) {
	m, _ := n.Cluster()
	on := archivingEnabled(m) && n.opts.OpenBackups != nil
	n.log.KeepForArchive(on)
	a := &n.archive
	if !on || a.running.Load() {
		return
	}
	written := n.log.Stats().Bytes
	// The log holds the entries of all local replicas, but only the leaders' entries are shipped.
	due := now >= a.next || written-a.written >= uint64(m.ReplicationFactor)*shipmentBytes
	if !due && !a.urgent.Load() || !a.running.CompareAndSwap(false, true) {
		return
	}
	if a.urgent.Store(false); due {
		a.next, a.written = now+int64(m.Settings.Backups.LogSeconds)*int64(time.Second), written
	}
	n.background(func() {
		defer a.running.Store(false)
		ctx, stop := n.context()
		defer stop()
		ctx, cancel := context.WithTimeout(ctx, shipTimeout)
		defer cancel()
		round := n.shipLog
		if !due {
			round = n.beginRound
		}
		if err := round(ctx, m); !n.isStopping() {
			a.logResult(n, err)
		}
	})
}

// ArchiveNow archives all writes that this node has acknowledged as a leader so far, if log archiving is enabled.
func (n *Node) ArchiveNow(ctx context.Context) error {
	m, _ := n.Cluster()
	if !archivingEnabled(m) || n.opts.OpenBackups == nil {
		return nil
	}
	a := &n.archive
	for !a.running.CompareAndSwap(false, true) {
		select {
		case <-time.After(n.timing.Tick):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	defer a.running.Store(false)
	a.wasIdle = false // an idle partition must advance too, or it limits the latest restorable time
	return n.shipLog(ctx, m)
}

// logResult logs the result of a round if it differs from the previous one.
func (a *archive) logResult(n *Node, err error) {
	complaint := ""
	if err != nil {
		complaint = backup.ProblemOf(err).Message
	}
	switch {
	case complaint == a.lastError:
	case err == nil:
		n.logger.Info("log archiving resumed")
	default:
		n.logger.Error("failed to archive the log; it stays on the volume until a retry succeeds", "error", complaint)
	}
	a.lastError = complaint
	a.failing.Store(err != nil)
}

// replicaPositions returns the position of every local replica, and the sum of their applied indexes, which changes
// with every write.
func (n *Node) replicaPositions() (all map[uint32]replica.Checkpoint, applied uint64) {
	all = map[uint32]replica.Checkpoint{}
	for _, s := range n.shards {
		s.do(func() {
			for _, r := range s.inOrder {
				all[r.Partition()] = r.Checkpoint()
			}
		})
	}
	for _, s := range all {
		applied += s.Applied
	}
	return all, applied
}

// beginRound is the part of a round that needs no proof of leadership.
func (n *Node) beginRound(ctx context.Context, m *cluster.Map) error {
	a := &n.archive
	if err := a.open(n, m.Settings.Backups.Place); err != nil {
		return err
	}
	if a.lastRefresh == 0 {
		if err := a.refreshShipped(ctx, n, m.ClusterID); err != nil {
			return err
		}
	}
	return n.shipFormer(ctx, m.ClusterID)
}

// shipLog runs one round.
func (n *Node) shipLog(ctx context.Context, m *cluster.Map) error {
	a := &n.archive
	if err := n.beginRound(ctx, m); err != nil { // first, because the new leader's objects would hide a gap from refreshShipped
		return err
	}
	if n.clock.Monotonic()-a.lastRefresh >= refreshInterval.Nanoseconds() {
		if err := a.refreshShipped(ctx, n, m.ClusterID); err != nil {
			return err
		}
	}
	now := cluster.Millis(n.clock.WallMillis())
	before, applied := n.replicaPositions()
	quiet := applied == a.applied
	if quiet && a.wasIdle && !a.peersActive && n.clock.Monotonic()-a.lastWrite < idleMarkerInterval.Nanoseconds() {
		return nil
	}
	all, err := n.awaitProof(ctx, before)
	if err != nil {
		return err
	}
	var led []shipTarget
	for _, p := range slices.Sorted(maps.Keys(all)) {
		if s := all[p]; s.ProvesLeaderAt(before[p], n.timing) {
			led = append(led, shipTarget{s, now})
		} else if s.Term != 0 {
			led = append(led, shipTarget{s, 0})
			quiet = false // the next round must try again to prove how far the log is complete
		}
	}
	if err := a.ship(ctx, n, m.ClusterID, led); err != nil {
		return err
	}
	a.applied, a.wasIdle = applied, quiet
	return nil
}

// awaitProof returns the stands when every replica that led before has either proved that, or lost its leadership. A node that is
// short of CPU skips ticks, so this can take longer than Timing.Proof.
func (n *Node) awaitProof(ctx context.Context, before map[uint32]replica.Checkpoint) (map[uint32]replica.Checkpoint, error) {
	giveUp := n.clock.Monotonic() + 5*n.timing.LeaderProofDelay().Nanoseconds() // one stuck replica must not hold up the others
	for wait := n.timing.LeaderProofDelay(); ; wait = 2 * n.timing.Tick {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		all, _ := n.replicaPositions()
		pending := false
		for p, s := range all {
			pending = pending || s.Term != 0 && s.Term == before[p].Term && !s.ProvesLeaderAt(before[p], n.timing)
		}
		if !pending || n.clock.Monotonic() >= giveUp {
			return all, nil
		}
	}
}

// shipTarget is the position up to which the log of a partition led by this node is to be shipped.
type shipTarget struct {
	replica.Checkpoint
	completeUntil cluster.Millis // includes every write acknowledged before this time; 0 if unknown
}

// ship writes the new entries of the given partitions as one or more objects.
func (a *archive) ship(ctx context.Context, n *Node, clusterID string, led []shipTarget) error {
	rest := n.Pace()
	s, err := backup.NewLogBuilder()
	if err != nil {
		return err
	}
	for _, p := range led {
		for done := false; !done; {
			if done, err = a.fill(s, n, p, rest); err != nil {
				return fmt.Errorf("partition %d: %w", p.Partition, err)
			}
			if s.Size() < shipmentBytes {
				continue
			}
			if err := a.put(ctx, n, s, clusterID); err != nil {
				return err
			}
			if s, err = backup.NewLogBuilder(); err != nil {
				return err
			}
		}
	}
	return a.put(ctx, n, s, clusterID)
}

// open opens the backup location, unless it is already open.
func (a *archive) open(n *Node, place cluster.BackupDestination) error {
	if a.bucket != nil && a.location == place {
		return nil
	}
	b, err := n.opts.OpenBackups(place)
	if err != nil {
		return err
	}
	a.location, a.bucket, a.shipped, a.lastRefresh = place, b, map[uint32]backup.LogPart{}, 0
	return nil
}

// refreshShipped reads the archived position of each partition, and allows the local log to discard entries up to it.
func (a *archive) refreshShipped(ctx context.Context, n *Node, clusterID string) error {
	shipped, err := backup.LastArchived(ctx, a.bucket, clusterID, time.UnixMilli(n.clock.WallMillis()))
	if err != nil {
		return err
	}
	a.peersActive = false
	for partition, p := range shipped {
		a.peersActive = a.peersActive || p.Size > 0
		if known := a.shipped[partition]; p.Term > known.Term || p.Term == known.Term && p.Last > known.Last {
			a.shipped[partition] = p
			n.log.Group(partition).MarkArchived(p.Last)
		}
	}
	a.lastRefresh = n.clock.Monotonic()
	return nil
}

// resumeIndex returns the index of the next entry to ship for a partition.
func (a *archive) resumeIndex(log *wal.Group, p shipTarget) uint64 {
	known := a.shipped[p.Partition]
	term, err := log.Term(known.Last)
	if known.Last > p.Applied || err == nil && term != known.Term {
		// Entries that were shipped have been lost locally with an unsynced log tail. Ship the whole remaining log
		// again; it supersedes them.
		return log.FirstIndex()
	}
	// If the log starts later, the gap is detectable in the archive.
	return max(known.Last+1, log.FirstIndex())
}

// fill adds a partition's new entries to a shipment until it is full. done reports whether all of them were added.
func (a *archive) fill(s *backup.LogBuilder, n *Node, p shipTarget, rest func()) (done bool, err error) {
	log := n.log.Group(p.Partition)
	next := a.resumeIndex(log, p)
	s.Begin(p.Partition, next)
	for next <= p.Applied && s.Size() < shipmentBytes {
		rest()
		entries, err := log.Entries(next, p.Applied+1, 1<<20)
		if err != nil {
			return false, err
		}
		for _, e := range entries {
			if next++; e.Kind != uint8(raftpb.EntryNormal) || len(e.Data) == 0 {
				continue
			}
			if err := s.Add(e.Index, e.Data); err != nil {
				return false, err
			}
		}
	}
	term, err := log.Term(next - 1)
	if err != nil {
		return false, err
	}
	if done = next > p.Applied; !done {
		p.completeUntil = 0
	}
	return done, s.End(next-1, term, p.completeUntil)
}

// put uploads a shipment and allows the local log to discard its entries.
func (a *archive) put(ctx context.Context, n *Node, s *backup.LogBuilder, clusterID string) error {
	if len(s.Parts()) == 0 {
		return nil
	}
	now := time.UnixMilli(n.clock.WallMillis())
	if !now.After(a.lastObjectTime) {
		now = a.lastObjectTime.Add(time.Millisecond)
	}
	if err := s.Put(ctx, a.bucket, clusterID, string(n.id), n.opts.Version, now); err != nil {
		return err
	}
	a.lastObjectTime, a.lastWrite = now, n.clock.Monotonic()
	for _, p := range s.Parts() {
		a.shipped[p.Partition] = p
		n.log.Group(p.Partition).MarkArchived(p.Last)
	}
	return nil
}
