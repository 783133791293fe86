package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// compaction counts what has been applied since the last snapshot on disk.
type compaction struct {
	operations int64
	bytes      int64
	running    bool
	wanted     bool   // the host needs the log's space
	retryAt    uint64 // the tick at which a first snapshot that failed is wanted again, or 0
	// isAbandoned makes the running compaction stop writing.
	isAbandoned atomic.Bool
}

// errAbandoned ends a compaction whose snapshot is no longer needed.
var errAbandoned = errors.New("the snapshot is no longer needed")

// abandon stops a running compaction, which would keep a replaced or deleted state in memory.
func (c *compaction) abandon() { c.isAbandoned.Store(true) }

type abandonableWriter struct {
	w           io.Writer
	isAbandoned *atomic.Bool
	written     int64
}

// Write implements io.Writer.
func (a *abandonableWriter) Write(b []byte) (int, error) {
	if a.isAbandoned.Load() {
		return 0, errAbandoned
	}
	n, err := a.w.Write(b)
	a.written += int64(n)
	return n, err
}

// Compact requests a snapshot, because this partition prevents old log segments from being deleted.
func (r *Replica) Compact() {
	if !r.compact.running { // a running compaction is enough
		r.compact.wanted = true
	}
}

// maxBacklogShare is how many times the applied entries must outnumber those that wait, for CompactIfCaughtUp.
const maxBacklogShare = 8

// CompactIfCaughtUp is like Compact, but does nothing while much of the log is not applied yet. The snapshot would leave the log
// long, so another would follow. And on a full node, a snapshot delays applying, so the replica would never catch up.
func (r *Replica) CompactIfCaughtUp() {
	if r.postponesSnapshot() {
		return
	}
	covered := uint64(0)
	if s := r.log.Snapshot(); s != nil {
		covered = min(s.Index, r.applied)
	}
	if backlog := max(r.hard.newest.Commit, r.applied) - r.applied; backlog <= (r.applied-covered)/maxBacklogShare {
		r.Compact()
	}
}

// maxStagedInSnapshot limits the entries of a standby's primary that a snapshot includes, unless the host needs one at once. They
// are about to be executed, and each snapshot would write them all again.
const maxStagedInSnapshot = 4 << 20

// postponesSnapshot reports whether a snapshot that is not urgent should wait.
func (r *Replica) postponesSnapshot() bool {
	staged := int64(0)
	r.State().View(func(st *store.Store) { staged = st.BlockBytes() })
	return staged > maxStagedInSnapshot || r.keepsLogForFollower()
}

// A state larger than largeState is snapshotted only when the log has grown by half of the excess. Otherwise a
// partition with a 400 MB hash of ten million fields would rewrite it after every 100,000 changes and do little else.
const (
	largeState = 16 << 20
	logShare   = 2
	// coldShare lets the log of a state with much cold data grow to twice its size in memory.
	coldShare = 3
)

// hasLongLog reports whether enough was applied since the last snapshot to justify another.
func (c *compaction) hasLongLog(settings *cluster.Settings, applied *state.Store) bool {
	switch {
	case c.operations >= settings.CompactionOperations:
		return c.bytes >= (snapshotCost(applied, coldShare)-largeState)/logShare
	case c.bytes >= settings.CompactionBytes: // a log of few, large writes replays about as fast as a snapshot loads
		return c.bytes >= (snapshotCost(applied, 1)-largeState)*logShare
	}
	return false
}

// snapshotCost returns the size of the state for hasLongLog. A stub takes as long to write as a much larger value, so cold data counts
// too, up to coldFactor times the size in memory.
func snapshotCost(applied *state.Store, coldFactor int64) (bytes int64) {
	applied.View(func(st *store.Store) { bytes = st.Bytes() + min(st.Tiering.ColdBytes(), coldFactor*st.Bytes()) })
	return bytes
}

// maybeCompact writes a snapshot file in the background when enough has been applied, so that the log can be truncated.
// Writes continue meanwhile.
func (r *Replica) maybeCompact() {
	c := &r.compact
	if c.retryAt != 0 && r.ticks >= c.retryAt {
		c.retryAt, c.wanted = 0, c.wanted || !r.HasSnapshotFile()
	}
	if c.running || len(r.pendingChildren) > 0 || r.unsupported != "" {
		return
	}
	isDue := (c.wanted || c.hasLongLog(&r.settings, r.State())) && r.applied >= r.log.FirstIndex()
	if !isDue && !r.tier.rewrite || !c.wanted && r.postponesSnapshot() {
		return
	}
	if r.isLoading() || !r.host.BeginCompaction() {
		return
	}
	meta, err := json.Marshal(r.snapshotMeta())
	if err != nil {
		r.host.EndCompaction()
		r.quarantine(fmt.Errorf("encode the configuration: %w", err))
		return
	}
	ref := &wal.SnapshotRef{Term: r.appliedTerm, Index: r.applied, Meta: meta}
	snap := r.State().Snapshot()
	c.running, c.wanted, c.operations, c.bytes = true, false, 0, 0
	name := fmt.Sprintf("p%05d-r%d-%d.snap", r.partition, r.id, ref.Index)
	if r.tier.rewrite = false; r.tier.Tiering != nil { // the log may reference a file with the same index
		name = fmt.Sprintf("p%05d-r%d-%d-%d.snap", r.partition, r.id, ref.Index, r.files.uniqueNumber())
	}
	c.isAbandoned.Store(false)
	r.host.Background(func() {
		defer r.host.EndCompaction()
		defer snap.Release()
		pause, out := r.host.Pace(), &abandonableWriter{isAbandoned: &c.isAbandoned}
		files, err := r.files.writeLocal(ref, name, func(w io.Writer) (*store.Files, error) {
			out.w = pacedWriter{w, pause}
			return snap.WriteLocal(out)
		})
		if err != nil && !errors.Is(err, errAbandoned) && !errors.Is(err, store.ErrRevoked) && r.limits.gate != nil {
			r.limits.gate.SnapshotFailed(r.partition, out.written, err)
		}
		r.host.Post(r, func() { r.compacted(ref, files, err) })
	})
}

// compacted records a finished snapshot file in the log.
func (r *Replica) compacted(ref *wal.SnapshotRef, files *store.Files, err error) {
	if err != nil || !r.running() {
		files.Close()
		r.compact.running = false
		switch {
		case err == nil, errors.Is(err, errAbandoned):
			return
		case errors.Is(err, store.ErrRevoked):
			r.logger.Info("postponed log compaction: a write needed the memory of its snapshot")
		default:
			r.logger.Error("log compaction failed; will retry", "error", err)
		}
		// The host requests the first snapshot after a split only once, and cannot delete the parent's replica without it.
		r.compact.retryAt = r.ticks + uint64(r.timing.ElectionTicks)
		return
	}
	if newest := r.log.Snapshot(); newest != nil && newest.Index > ref.Index {
		// A newer snapshot arrived from the leader, and the log has no entries between the two.
		r.compact.running = false
		r.files.remove(ref)
		files.Close()
		return
	}
	r.host.Write(&wal.Write{
		Partition: r.partition, Replica: r.id, Snapshot: ref, ForceSync: files != nil,
		Done: func() {
			r.host.Post(r, func() {
				r.compact.running = false
				r.tier.holdForSnapshot(ref.Index, files)
				r.host.SnapshotStored(r)
			})
		},
	})
}
