package replica

import (
	"encoding/json"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// ForceSoleVoter makes this replica the only voter of a group that has lost its quorum. It bypasses consensus: the
// caller must know that this replica has every acknowledged write, as each of two voters does, and that the other
// voters will not return. Entries not known to be committed are kept and will commit; their callers were told that the
// outcome is unknown.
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
	case !contains(r.config.Voters, r.id):
		return fmt.Errorf("partition %d: replica %d is not a voter: %w", r.partition, r.id, cluster.ErrInvalid)
	case r.unsupported != "":
		return fmt.Errorf("partition %d: replica %d needs a newer kvnode version: %s: %w",
			r.partition, r.id, r.unsupported, cluster.ErrConflict)
	case r.halted || r.compact.running || r.HasPendingChildren() || r.isLoading():
		return fmt.Errorf("partition %d: busy writing a snapshot: %w", r.partition, cluster.ErrConflict)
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
		r.host.Post(r, func() { r.finishForceSoleVoter(ref, files, config, err) })
	})
	return nil
}

// finishForceSoleVoter records the snapshot with the new configuration in the log and then restarts raft.
func (r *Replica) finishForceSoleVoter(ref *wal.SnapshotRef, files *store.Files, config cluster.Config, err error) {
	if !r.running() {
		return
	}
	if err != nil {
		r.logger.Error("failed to become the only voter", "error", err)
		r.halted = false
		return
	}
	r.host.Write(&wal.Write{Partition: r.partition, Replica: r.id, Snapshot: ref, ForceSync: files != nil, Done: func() {
		r.host.Post(r, func() {
			r.tier.holdForSnapshot(ref.Index, files)
			if !r.running() {
				return
			}
			r.config, r.reported = config, config
			r.recovery.end() // no other replica can supply lost entries
			r.halted = false
			r.restartRaft()
		})
	}})
}
