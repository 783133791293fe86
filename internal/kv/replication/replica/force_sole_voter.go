package replica

import (
	"encoding/json"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// ForceSoleVoter makes this replica the only voter of a group that has lost its quorum. It bypasses consensus: the
// caller must know that the other voters cannot form a quorum again, and acknowledged writes that this replica lacks
// are lost. Entries not known to be committed are kept and will commit.
//
// The new configuration's index is past the end of the log, so any change still in the log is rejected as stale. The
// configuration is on stable storage before the replica campaigns.
func (r *Replica) ForceSoleVoter(req *cluster.SoleVoter) error {
	switch {
	case !r.running() || r.id != req.ID:
		return fmt.Errorf("partition %d replica %d: %w", r.partition, req.ID, cluster.ErrNotFound)
	case r.raftLeader != 0:
		return fmt.Errorf("partition %d has a leader: %w", r.partition, cluster.ErrConflict)
	case r.config.Index != req.ExpectedIndex:
		return fmt.Errorf("partition %d: configuration is at index %d, not %d: %w",
			r.partition, r.config.Index, req.ExpectedIndex, cluster.ErrConflict)
	case r.state != cluster.ReplicaRunning:
		return fmt.Errorf("partition %d: replica %d is not a member: %w", r.partition, r.id, cluster.ErrInvalid)
	case r.unsupported != "":
		return fmt.Errorf("partition %d: replica %d needs a newer kvnode version: %s: %w",
			r.partition, r.id, r.unsupported, cluster.ErrConflict)
	case r.halted || r.compact.running || r.HasPendingChildren() || r.isLoading():
		return fmt.Errorf("partition %d: busy writing a snapshot: %w", r.partition, cluster.ErrConflict)
	case r.applied < r.rn.BasicStatus().GetCommit():
		return fmt.Errorf("partition %d: still applying its log: %w", r.partition, cluster.ErrConflict)
	case req.Term > r.raftTerm+maxTermsAhead:
		return fmt.Errorf("partition %d: term %d is too far ahead of %d: %w", r.partition, req.Term, r.raftTerm, cluster.ErrInvalid)
	}
	config := cluster.Config{
		Index:         r.log.LastIndex() + 1,
		Voters:        []cluster.Replica{{ID: r.id, Node: r.node}},
		NextReplicaID: r.config.NextReplicaID,
	}
	next := r.snapshotMeta()
	next.Config = config
	meta, err := json.Marshal(next)
	if err != nil {
		return err
	}
	r.logger.Warn("this replica is now the only voter: quorum was permanently lost", "was", r.config.Voters)
	r.halted = true
	ref := &wal.SnapshotRef{Term: r.appliedTerm, Index: r.applied, Meta: meta}
	snap := r.State().Snapshot()
	name := fmt.Sprintf("p%05d-r%d-%d-sole.snap", r.partition, r.id, ref.Index)
	r.host.Background(func() {
		defer snap.Release()
		files, err := r.files.writeLocal(ref, name, snap.WriteLocal)
		r.host.Post(r, func() { r.finishForceSoleVoter(req, ref, files, config, err) })
	})
	return nil
}

// finishForceSoleVoter records the snapshot with the new configuration in the log and then restarts raft. The same write raises the
// term and the revision, so no crash lets the replica serve without them.
func (r *Replica) finishForceSoleVoter(req *cluster.SoleVoter, ref *wal.SnapshotRef, files *store.Files, config cluster.Config, err error) {
	if !r.running() {
		return
	}
	w := &wal.Write{Partition: r.partition, Replica: r.id, Snapshot: ref, ForceSync: true}
	term := r.raftTerm
	if err == nil && req.Term != 0 {
		term = max(req.Term, term+1)
		w.HardState = &wal.HardState{Term: term, Commit: r.applied}
		w.Entries, err = r.skipEntries(term, req.Revision)
	}
	if err != nil {
		r.logger.Error("failed to become the only voter", "error", err)
		r.halted = false
		return
	}
	w.Done = func() {
		r.host.Post(r, func() {
			r.tier.holdForSnapshot(ref.Index, files)
			if !r.running() {
				return
			}
			r.config, r.reported = config, config
			r.recovery.end() // no other replica can supply lost entries
			r.halted = false
			r.restartRaft(term)
		})
	}
	r.host.Write(w)
}

// skipEntries returns the entry that raises the revision, if one is needed. It follows the entries that are not applied yet, whose
// conditions refer to the old versions. A standby keeps the revisions of its primary.
func (r *Replica) skipEntries(term, revision uint64) ([]wal.Entry, error) {
	if revision == 0 || r.isFollowing() {
		return nil, nil
	}
	// It has the time of the last batch, because no peer may be left to check the node's clock.
	last, at := r.log.LastIndex(), r.Time()
	for index := last; index > r.applied; index-- {
		entries, err := r.log.Entries(index, index+1, 1)
		if err != nil {
			return nil, err
		}
		if b, err := batch.Decode(entries[0].Data); entries[0].Kind == uint8(raftpb.EntryNormal) && err == nil {
			at = b.Now
			break
		}
	}
	payload := batch.AppendHeader(nil, r.id, 0, at)
	batch.SetFormat(payload, r.proposals.format())
	payload = batch.AppendCommand(payload, command.SkipRevisions(revision))
	return []wal.Entry{{Term: term, Index: last + 1, Kind: uint8(raftpb.EntryNormal), Data: payload}}, nil
}

// Quarantine takes the replica out of its group until the node restarts. Only the owner calls it.
func (r *Replica) Quarantine(reason error) { r.quarantine(reason) }
