package replica

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// ChangeConfig starts a membership change, which is complete when Status shows it. It returns cluster.ErrNotLeader,
// ErrConflict or ErrInvalid.
func (r *Replica) ChangeConfig(req *cluster.ChangeConfig) error {
	if !r.leading || !r.running() {
		return fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader)
	}
	if r.appliedTerm != r.raftTerm {
		return fmt.Errorf("partition %d: the leader was just elected: %w", r.partition, cluster.ErrConflict)
	}
	cc, err := confChange(&r.config, req)
	if err != nil {
		return err
	}
	if r.change = cc; r.fastPath != nil {
		r.leaveFastPath()
	}
	if err := r.proposeChange(); err != nil {
		return fmt.Errorf("partition %d: propose the change: %w: %w", r.partition, err, cluster.ErrConflict)
	}
	return nil
}

// proposeChange proposes the pending membership change. A change that arrived on the fast path waits until raft is
// leader again, and one that arrived during a write pause waits until writes resume.
func (r *Replica) proposeChange() error {
	if r.change == nil || !r.isServing() || r.writesPaused() {
		return nil
	}
	cc := r.change
	r.change = nil
	if err := r.rn.ProposeConfChange(cc); err != nil {
		return err
	}
	r.commits.confChangePending = true
	return nil
}

// applyConfChange applies a committed configuration change. If the change was proposed against a different
// configuration, every replica rejects it.
func (r *Replica) applyConfChange(e *raftpb.Entry) error {
	var cc raftpb.ConfChangeV2
	if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
		return fmt.Errorf("decode a configuration change: %w", err)
	}
	r.commits.confChangePending = false
	ctx, err := checkCommittedChange(&r.config, &cc)
	if err != nil {
		r.logger.Warn("configuration change rejected", "index", e.GetIndex(), "error", err)
		return nil
	}
	r.config = configOf(r.rn.ApplyConfChange(&cc), e.GetIndex(), &r.config, ctx.Nodes)
	r.persistConfigCommit()
	before := r.state
	r.setState()
	r.logger.Info("configuration applied", "index", e.GetIndex(), "voters", r.config.Voters,
		"outgoing", r.config.Outgoing, "learners", r.config.Learners)
	if r.state == cluster.ReplicaRemoved && before != r.state {
		r.lease.revoke()
		r.stopLeading()
	}
	r.reads.requestReadIndex()
	r.announce()
	return nil
}

// hasStableConfig reports whether the group has no learners and no membership change in progress.
func (r *Replica) hasStableConfig() bool {
	return !r.config.Joint() && len(r.config.Learners) == 0 && r.change == nil && !r.commits.confChangePending
}
