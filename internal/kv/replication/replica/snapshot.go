package replica

import (
	"fmt"
	"io"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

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
	if r.host.Disk(to) == cluster.DiskStalled { // the transfer would only pin memory and the log here; raft tries again
		r.rn.ReportSnapshot(m.GetTo(), raft.SnapshotFailure)
		return
	}
	h := SnapshotHeader{
		Partition: r.partition, From: r.id, To: m.GetTo(),
		RaftTerm: m.GetTerm(), Term: r.appliedTerm, Index: r.applied, Meta: r.snapshotMeta(),
	}
	r.State().View(func(st *store.Store) {
		h.History, h.Cold = st.Feed.ExportHistory(), st.Tiering.ColdBytes() > st.Bytes()
	})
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

// ReceiveSnapshot writes a snapshot stream to stable storage and then posts it to the owner. It blocks until the stream
// ends and is safe to call from any goroutine.
func (r *Replica) ReceiveSnapshot(from cluster.NodeID, h SnapshotHeader, body io.Reader) error {
	known, _ := r.Leadership()
	if err := r.validator.validateSnapshot(&h, known.Term); err != nil {
		return err
	}
	in, err := r.receiver.receive(h, body, r.State())
	if vfs.IsOutOfSpace(err) && r.State().HasCold() {
		// Every attempt would fail. To repair a replica, the coordinator deletes it first, and only if the others have a quorum.
		r.host.Post(r, func() {
			if r.running() && !r.leading {
				r.quarantine(fmt.Errorf("it has fallen behind, and the volume has no space for a snapshot beside its old values: %w", err))
			}
		})
	}
	if err != nil {
		return err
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
		committed := committedLog{r.log, r.hard.newest.Commit}
		if err := committed.check(h.Index, h.Term); err != nil {
			r.quarantine(err)
			return
		}
	}
	r.senders.record(h.From, from)
	// A child partition starts from the state at its parent's split entry, which a snapshot would skip. Any committed entry that is
	// not applied yet may be such a split, unless this version cannot apply it anyway.
	mayHaveSplit := r.unsupported == "" && r.applied < r.rn.BasicStatus().GetCommit()
	if r.HasPendingChildren() || mayHaveSplit {
		r.logger.Info("postponed installing a snapshot: the log is still needed to start a child partition", "index", h.Index)
		r.receiver.discard(in)
		return // the leader will send another
	}
	if r.isLoading() {
		r.receiver.discard(in)
		return
	}
	r.recordPendingTruncation(h.Index)
	r.receiver.offered[h.Index] = in
	r.step(&raftpb.Message{
		Type: raftpb.MsgSnap.Enum(), From: new(h.From), To: new(h.To), Term: new(h.RaftTerm),
		Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
			ConfState: confState(&h.Meta.Config), Index: new(h.Index), Term: new(h.Term),
		}},
	})
}

// install replaces the state by a snapshot that is now the start of the log.
func (r *Replica) install(in *incomingSnapshot) {
	h := &in.header
	r.clearUnsupported()
	if h.Meta.Newest != 0 {
		r.time.Rewind(h.Meta.Newest)
	}
	r.shape = r.initialShape
	if h.Meta.Shape != nil {
		r.shape = *h.Meta.Shape
	}
	r.compact.abandon()
	r.beginCatchUp()
	if in.store == nil {
		in.store = r.files.newStore()
		r.limits.loading.Store(true)
		r.reload = &reload{file: in.ref.File, old: r.State()}
		defer r.continueReload()
	}
	r.adopt(in.store)
	r.tier.holdForSnapshot(h.Index, in.files)
	r.applied, r.appliedTerm, r.config, r.reported = h.Index, h.Term, h.Meta.Config, h.Meta.Config
	r.compact.operations, r.compact.bytes = 0, 0
	r.hooks.notify(StateLoaded)
	r.setState()
	r.abandonProposalsInSnapshot(h.Term)
	r.logger.Info("snapshot installed", "index", h.Index, "term", h.Term)
	r.host.SnapshotStored(r)
	r.announce()
}
