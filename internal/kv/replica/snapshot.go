package replica

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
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
	wanted     bool   // the host needs the log's space
	retryAt    uint64 // the tick at which a first snapshot that failed is wanted again, or 0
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
	if r.keepsLogForFollower() {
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

// A state larger than largeState is snapshotted only when the log has grown by half of the excess. Otherwise a
// partition with a 400 MB hash of ten million fields would rewrite it after every 100,000 changes and do little else.
const (
	largeState = 16 << 20
	logShare   = 2
	// coldShare lets the log of a state with much cold data grow to twice its size in memory.
	coldShare = 3
)

// hasLongLog reports whether enough was applied since the last snapshot to justify another.
func (r *Replica) hasLongLog() bool {
	c := &r.compact
	switch {
	case c.operations >= r.settings.CompactionOperations:
		return c.bytes >= (r.snapshotCost(coldShare)-largeState)/logShare
	case c.bytes >= r.settings.CompactionBytes: // a log of few, large writes replays about as fast as a snapshot loads
		return c.bytes >= (r.snapshotCost(1)-largeState)*logShare
	}
	return false
}

// firstSnapshotPauseFactor is the Host.Pace factor for a replica's first snapshot. After a split every child partition
// writes one in turn, and only the truncation of the parents' logs waits for them.
const firstSnapshotPauseFactor = 6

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
	isDue := (c.wanted || r.hasLongLog()) && r.applied >= r.log.FirstIndex()
	if !isDue && !r.tier.rewrite || !c.wanted && r.keepsLogForFollower() {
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
		name = fmt.Sprintf("p%05d-r%d-%d-%d.snap", r.partition, r.id, ref.Index, r.uniqueNumber())
	}
	pauseFactor := 1
	if !r.HasSnapshotFile() {
		pauseFactor = firstSnapshotPauseFactor
	}
	r.host.Background(func() {
		defer r.host.EndCompaction()
		defer snap.Release()
		pause := r.host.Pace(pauseFactor)
		files, err := r.files.writeLocal(ref, name, func(w io.Writer) (*store.Files, error) { return snap.WriteLocal(pacedWriter{w, pause}) })
		r.host.Post(r, func() { r.compacted(ref, files, err) })
	})
}

// uniqueNumber returns a number for the name of a snapshot file. Its timestamp makes it unique across restarts.
func (r *Replica) uniqueNumber() uint64 { return uint64(r.clock.WallMillis())<<8 + r.received.Add(1) }

// compacted records a finished snapshot file in the log.
func (r *Replica) compacted(ref *wal.SnapshotRef, files *store.Files, err error) {
	if err != nil || !r.running() {
		files.Close()
		r.compact.running = false
		if err != nil {
			r.logger.Error("log compaction failed; will retry", "error", err)
			// The host requests the first snapshot after a split only once, and cannot delete the parent's replica without it.
			r.compact.retryAt = r.ticks + uint64(r.timing.ElectionTicks)
		}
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
				r.holdForSnapshot(ref.Index, files)
				r.host.SnapshotStored(r)
			})
		},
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
	m := SnapshotMeta{Config: r.config, Newest: r.time.latest.Load()}
	if r.shape != r.initialShape {
		m.Shape = new(r.shape)
	}
	return m
}

// sendSnapshot streams the applied state to a replica that is too far behind for the log. Raft's message carries no
// data.
func (r *Replica) sendSnapshot(to cluster.NodeID, m *raftpb.Message) {
	h := SnapshotHeader{
		Partition: r.partition, From: r.id, To: m.GetTo(),
		RaftTerm: m.GetTerm(), Term: r.appliedTerm, Index: r.applied, Meta: r.snapshotMeta(),
	}
	r.State().View(func(st *store.Store) { h.History, h.Cold = st.ExportHistory(), st.ColdBytes() > st.Bytes() })
	body := r.State().Snapshot().Open()
	r.logger.Info("sending a snapshot", "to", h.To, "node", to.Short(), "index", h.Index)
	r.tier.sending++
	r.host.SendSnapshot(to, h, body, func(err error) {
		r.host.Post(r, func() {
			if r.tier.sending--; err == nil {
				r.tier.sentAt = r.ticks
			}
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
	files  *store.Files // the value files that the snapshot file refers to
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
	// The log may reference an earlier file with the same index, which must survive if this one is discarded.
	name := fmt.Sprintf("p%05d-r%d-%d-received-%d.snap", r.partition, r.id, h.Index, r.uniqueNumber())
	if r.tier.Tiering != nil && r.tier.MayLoadBeside(r.State()) {
		err = r.receiveSpilling(in, name, pacedReader{body, runtime.Gosched})
	} else {
		err = r.receiveToFile(in, name, body)
	}
	if err != nil {
		return err
	}
	if in.store != nil {
		in.store.ImportHistory(h.History)
	}
	r.host.Post(r, func() { r.offerSnapshot(from, in) })
	return nil
}

// receiveToFile stores a snapshot as it arrives, and then loads it if there is memory.
func (r *Replica) receiveToFile(in *incomingSnapshot, name string, body io.Reader) error {
	// The sender already limits the rate, so yielding the CPU is enough.
	pause := runtime.Gosched
	copyBody := func(w io.Writer) error { _, err := io.Copy(pacedWriter{w, pause}, body); return err }
	if err := r.files.write(in.ref, name, copyBody); err != nil {
		return err
	}
	if r.hasMemoryFor(in.ref.Size) {
		in.store = r.files.newStore()
		return r.files.load(in.store, name, pause)
	}
	return nil
}

// offerSnapshot passes a received snapshot to raft.
func (r *Replica) offerSnapshot(from cluster.NodeID, in *incomingSnapshot) {
	if !r.running() || r.state == cluster.ReplicaRemoved {
		return
	}
	h := &in.header
	if h.RaftTerm >= r.raftTerm {
		committed := committedLog{r.log, r.hard.newest.Commit}
		if err := committed.check(h.Index, h.Term); err != nil {
			r.quarantine(err)
			return
		}
	}
	r.recordSender(h.From, from)
	if r.HasPendingChildren() || r.unsupported == "" && r.applied < r.rn.BasicStatus().GetCommit() {
		r.logger.Info("postponed installing a snapshot: the log is still needed to start a child partition", "index", h.Index)
		r.discardIncoming(in)
		return // the leader will send another
	}
	if r.isLoading() {
		r.discardIncoming(in)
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
		r.discardIncoming(in)
	}
}

// install replaces the state by a snapshot that is now the start of the log.
func (r *Replica) install(in *incomingSnapshot) {
	h := &in.header
	r.clearUnsupported()
	r.time.observe(h.Meta.Newest)
	r.shape = r.initialShape
	if h.Meta.Shape != nil {
		r.shape = *h.Meta.Shape
	}
	if in.store == nil {
		in.store = r.files.newStore()
		r.limits.loading.Store(true)
		defer r.loadInstalled(in.ref.File)
	}
	r.adopt(in.store)
	r.holdForSnapshot(h.Index, in.files)
	r.applied, r.appliedTerm, r.config, r.reported = h.Index, h.Term, h.Meta.Config, h.Meta.Config
	r.compact.operations, r.compact.bytes = 0, 0
	r.hooks.notify(StateLoaded)
	r.setState()
	r.abandonProposalsInSnapshot(h.Term)
	r.logger.Info("snapshot installed", "index", h.Index, "term", h.Term)
	r.host.SnapshotStored(r)
	r.announce()
}
