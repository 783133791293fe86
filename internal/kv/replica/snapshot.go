package replica

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"runtime"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// compaction counts what has been applied since the last snapshot on disk.
type compaction struct {
	operations int64
	bytes      int64
	running    bool
	wanted     bool // the host needs the log's space
}

// Compact requests a snapshot, because this partition prevents old log segments from being deleted.
func (r *Replica) Compact() {
	if !r.compact.running { // a running compaction is enough
		r.compact.wanted = true
	}
}

// A state larger than largeState is snapshotted only when the log has grown by half of the excess. Otherwise a
// partition with a 400 MB hash of ten million fields would rewrite it after every 100,000 changes and do little else.
const (
	largeState = 16 << 20
	logShare   = 2
)

// hasLongLog reports whether enough was applied since the last snapshot to justify another.
func (r *Replica) hasLongLog() bool {
	c := &r.compact
	if c.operations < r.settings.CompactionOperations && c.bytes < r.settings.CompactionBytes {
		return false
	}
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	return c.bytes >= (st.Bytes()-largeState)/logShare
}

// firstSnapshotPauseFactor is the Host.Pace factor for a replica's first snapshot. After a split every child partition
// writes one in turn, and only the truncation of the parents' logs waits for them.
const firstSnapshotPauseFactor = 6

// maybeCompact writes a snapshot file in the background when enough has been applied, so that the log can be truncated.
// Writes continue meanwhile.
func (r *Replica) maybeCompact() {
	c := &r.compact
	if c.running || len(r.pendingChildren) > 0 || !c.wanted && !r.hasLongLog() || r.applied < r.log.FirstIndex() || r.unsupported != "" {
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
	snap := r.takeSnapshot()
	c.running, c.wanted, c.operations, c.bytes = true, false, 0, 0
	name := fmt.Sprintf("p%05d-r%d-%d.snap", r.partition, r.id, ref.Index)
	pauseFactor := 1
	if !r.HasSnapshotFile() {
		pauseFactor = firstSnapshotPauseFactor
	}
	r.host.Background(func() {
		defer r.host.EndCompaction()
		defer snap.Release()
		pause := r.host.Pace(pauseFactor)
		err := r.writeSnapshotFile(ref, name, func(w io.Writer) error { _, err := snap.WriteTo(pacedWriter{w, pause}); return err })
		r.host.Post(r, func() { r.compacted(ref, err) })
	})
}

// compacted records a finished snapshot file in the log.
func (r *Replica) compacted(ref *wal.SnapshotRef, err error) {
	if err != nil || !r.running() {
		r.compact.running = false
		if err != nil {
			r.logger.Error("log compaction failed; will retry", "error", err)
		}
		return
	}
	if newest := r.log.Snapshot(); newest != nil && newest.Index > ref.Index {
		// A newer snapshot arrived from the leader, and the log has no entries between the two.
		r.compact.running = false
		r.removeSnapshot(ref)
		return
	}
	r.host.Write(&wal.Write{
		Partition: r.partition, Replica: r.id, Snapshot: ref,
		Done: func() { r.host.Post(r, func() { r.compact.running = false; r.host.SnapshotStored(r) }) },
	})
}

// SnapshotMeta is the JSON metadata stored and sent with a snapshot. Older versions ignore unknown fields.
type SnapshotMeta struct {
	cluster.Config
	// Newest is the time of the last included batch, in Unix milliseconds, or 0 from older versions.
	Newest int64 `json:"newest,omitempty"`
	// Shape is omitted for an original partition that was never split.
	Shape *Shape `json:"shape,omitempty"`
}

// snapshotMeta describes the applied state.
func (r *Replica) snapshotMeta() SnapshotMeta {
	m := SnapshotMeta{Config: r.config, Newest: r.lastBatchTime.Load()}
	if r.shape != r.initialShape {
		m.Shape = new(r.shape)
	}
	return m
}

func (r *Replica) takeSnapshot() *store.Snapshot {
	st := r.store.Load()
	st.Lock()
	defer st.Unlock()
	return st.Snapshot()
}

// writeSnapshotFile writes and syncs a snapshot file and records its name, size and CRC in ref.
func (r *Replica) writeSnapshotFile(ref *wal.SnapshotRef, name string, body func(io.Writer) error) error {
	f, err := wal.CreateSnapshotFile(r.fs, r.dir, name)
	if err != nil {
		return fmt.Errorf("create snapshot %s: %w", name, err)
	}
	if err := body(f); err != nil {
		f.Abort()
		return fmt.Errorf("write snapshot %s: %w", name, err)
	}
	size, crc, err := f.Commit()
	if err != nil {
		return fmt.Errorf("finish snapshot %s: %w", name, err)
	}
	ref.File, ref.Size, ref.CRC = name, size, crc
	return nil
}

// removeSnapshot deletes a snapshot file that the log does not reference.
func (r *Replica) removeSnapshot(ref *wal.SnapshotRef) {
	r.host.Background(func() {
		if err := r.fs.Remove(path.Join(r.dir, ref.File)); err != nil {
			r.logger.Warn("failed to delete an unused snapshot; it will be deleted at the next start", "error", err)
		}
	})
}

// load fills a store from a snapshot file, calling pause between reads.
func (r *Replica) load(st *store.Store, name string, pause func()) error {
	f, err := wal.OpenSnapshotFile(r.fs, r.dir, name)
	if err != nil {
		return fmt.Errorf("open snapshot %s: %w", name, err)
	}
	defer f.Close()
	if err := st.Restore(pacedReader{f, pause}); err != nil {
		return fmt.Errorf("load snapshot %s: %w", name, err)
	}
	return nil
}

// sendSnapshot streams the applied state to a replica that is too far behind for the log. Raft's message carries no
// data.
func (r *Replica) sendSnapshot(to cluster.NodeID, m *raftpb.Message) {
	h := SnapshotHeader{
		Partition: r.partition, From: r.id, To: m.GetTo(),
		RaftTerm: m.GetTerm(), Term: r.appliedTerm, Index: r.applied, Meta: r.snapshotMeta(),
	}
	snap := r.takeSnapshot()
	body := newSnapshotBody(snap)
	r.logger.Info("sending a snapshot", "to", h.To, "node", to.Short(), "index", h.Index)
	r.host.SendSnapshot(to, h, body, func(err error) {
		r.host.Post(r, func() {
			if !r.running() {
				return
			}
			status := raft.SnapshotFinish
			if err != nil {
				r.logger.Warn("failed to send a snapshot; will retry", "to", h.To, "error", err)
				status = raft.SnapshotFailure
			}
			r.rn.ReportSnapshot(h.To, status)
		})
	})
}

// incomingSnapshot is a received and verified snapshot that raft has yet to accept.
type incomingSnapshot struct {
	header SnapshotHeader
	ref    *wal.SnapshotRef
	store  *store.Store // nil: it is loaded after it is installed; see reload.go
}

// ReceiveSnapshot writes a snapshot stream to stable storage and then posts it to the owner. It blocks until the stream
// ends and is safe to call from any goroutine.
func (r *Replica) ReceiveSnapshot(from cluster.NodeID, h SnapshotHeader, body io.Reader) error {
	if err := r.validateSnapshot(&h); err != nil {
		return err
	}
	meta, err := json.Marshal(h.Meta)
	if err != nil {
		return err
	}
	in := &incomingSnapshot{
		header: h,
		ref:    &wal.SnapshotRef{Term: h.Term, Index: h.Index, Received: true, Meta: meta},
	}
	// The timestamp makes the name unique across restarts. The log may reference an earlier file with the same index,
	// which must survive if this one is discarded.
	name := fmt.Sprintf("p%05d-r%d-%d-received-%d.snap", r.partition, r.id, h.Index, uint64(r.clock.WallMillis())<<8+r.received.Add(1))
	// The sender already limits the rate, so yielding the CPU is enough.
	pause := runtime.Gosched
	if err := r.writeSnapshotFile(in.ref, name, func(w io.Writer) error { _, err := io.Copy(pacedWriter{w, pause}, body); return err }); err != nil {
		return err
	}
	if r.hasMemoryFor(in.ref.Size) {
		in.store = r.newStore()
		if err := r.load(in.store, name, pause); err != nil {
			return err
		}
	}
	r.host.Post(r, func() { r.offerSnapshot(from, in) })
	return nil
}

// offerSnapshot passes a received snapshot to raft.
func (r *Replica) offerSnapshot(from cluster.NodeID, in *incomingSnapshot) {
	if !r.running() || r.state == cluster.ReplicaRemoved {
		return
	}
	h := &in.header
	if h.RaftTerm >= r.raftTerm {
		if err := r.checkMatchesCommitted(h.Index, h.Term); err != nil {
			r.quarantine(err)
			return
		}
	}
	r.recordSender(h.From, from)
	if r.HasPendingChildren() || r.unsupported == "" && r.applied < r.rn.BasicStatus().GetCommit() {
		r.logger.Info("postponed installing a snapshot: the log is still needed to start a child partition", "index", h.Index)
		r.removeSnapshot(in.ref)
		return // the leader will send another
	}
	if r.isLoading() {
		r.removeSnapshot(in.ref)
		return
	}
	r.recordPendingTruncation(h.Index)
	r.incoming[h.Index] = in
	r.step(&raftpb.Message{
		Type: raftpb.MsgSnap.Enum(), From: new(h.From), To: new(h.To), Term: new(h.RaftTerm),
		Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
			ConfState: confState(&h.Meta.Config), Index: new(h.Index), Term: new(h.Term),
		}},
	})
}

// takeIncoming removes and returns the snapshot that raft has accepted.
func (r *Replica) takeIncoming(s *raftpb.Snapshot) *incomingSnapshot {
	index := s.GetMetadata().GetIndex()
	in := r.incoming[index]
	delete(r.incoming, index)
	return in
}

// dropIncoming deletes the snapshots that raft ignored. Raft accepts a snapshot in the round in which it is offered, or
// never.
func (r *Replica) dropIncoming() {
	if len(r.incoming) == 0 {
		return
	}
	for _, index := range slices.Sorted(maps.Keys(r.incoming)) {
		in := r.incoming[index]
		delete(r.incoming, index)
		r.removeSnapshot(in.ref)
	}
}

// install replaces the state by a snapshot that is now the start of the log.
func (r *Replica) install(in *incomingSnapshot) {
	h := &in.header
	r.clearUnsupported()
	r.observeBatchTime(h.Meta.Newest)
	r.shape = r.initialShape
	if h.Meta.Shape != nil {
		r.shape = *h.Meta.Shape
	}
	if in.store == nil {
		in.store = r.newStore()
		r.limits.loading.Store(true)
		defer r.loadInstalled(in.ref.File)
	}
	r.served = servedWaiters{}                       // it would keep the old state in memory
	in.store.SetSlots(r.shape.Slots, r.shape.Splits) // not shared yet, so no lock is needed
	r.store.Store(in.store)
	r.applied, r.appliedTerm, r.config, r.reported = h.Index, h.Term, h.Meta.Config, h.Meta.Config
	r.compact.operations, r.compact.bytes = 0, 0
	r.replyCache.reset(r.partitionCount.Load(), r.clock.Monotonic())
	r.setState()
	r.abandonProposalsInSnapshot(h.Term)
	r.logger.Info("snapshot installed", "index", h.Index, "term", h.Term)
	r.announce()
}
