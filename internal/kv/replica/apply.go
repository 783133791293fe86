package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/state"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// apply executes committed entries in order and reports whether all of them were applied. It also stops at an entry that
// needs cold values; see tier.go.
func (r *Replica) apply(entries []*raftpb.Entry) bool {
	if r.unsupported != "" {
		return false
	}
	for _, e := range entries {
		if e.GetIndex() != r.applied+1 {
			r.quarantine(fmt.Errorf("entry %d was delivered after entry %d", e.GetIndex(), r.applied))
			return false
		}
		newTerm := e.GetTerm() != r.appliedTerm
		switch e.GetType() {
		case raftpb.EntryNormal:
			if len(e.GetData()) == 0 {
				r.commits.confChangePending = false // raft replaces a rejected change with an empty entry
			} else {
				if err := r.applyBatch(e); r.tier.fetching {
					return false
				} else if err != nil {
					err = fmt.Errorf("apply entry %d: %w", e.GetIndex(), err)
					if isUnsupported(err) {
						r.stallOnUnsupported(err)
					} else {
						r.quarantine(err)
					}
					return false
				}
			}
		case raftpb.EntryConfChangeV2, raftpb.EntryConfChange:
			if err := r.applyConfChange(e); err != nil {
				r.quarantine(fmt.Errorf("apply entry %d: %w", e.GetIndex(), err))
				return false
			}
		}
		r.applied, r.appliedTerm = e.GetIndex(), e.GetTerm()
		r.compact.bytes += int64(len(e.GetData()))
		if newTerm {
			r.failSupersededProposals(e.GetTerm())
			r.host.Wake(r) // queued writes can be proposed now
			r.renewLease(r.clock.Monotonic())
			r.statusStale = true
			if r.leading && r.appliedTerm == r.raftTerm {
				r.announce() // the leader can serve from now on
			}
		}
	}
	return true
}

// applyBatch applies one entry to the state machine and acts on its effects. The resulting state is the same on all
// replicas; the proposer also replies to the callers.
func (r *Replica) applyBatch(e *raftpb.Entry) error {
	batch, err := command.DecodeBatch(e.GetData())
	if err != nil {
		return err
	}
	var calls []*Request
	isPending := false
	if batch.Proposer == r.id {
		// Sequence numbers restart with the process, so the term must match too.
		if p := r.proposals.pending[batch.Seq]; p != nil && p.term == e.GetTerm() {
			calls, isPending = p.calls, true
		}
	}
	// Only the leader of the entry's term publishes, so a message is delivered at most once.
	publishes := r.leading && e.GetTerm() == r.raftTerm
	entry := state.Entry{Batch: batch, Notify: publishes, OnKeyReady: r.hooks.Waiters.KeyListener(), MayMiss: true, Loads: r.tier.loads}
	if polls := r.host.LongPolls(); polls != nil && publishes {
		entry.OnAppended = polls.ServeStreams
	}
	r.time.observe(batch.Now)
	r.observer = applyObserver{r: r, calls: calls}
	effects, err := r.machine.Apply(r.store.Load(), entry, &r.observer)
	r.observer.calls, r.tier.loads = nil, nil
	if effects.Missed != nil && err == nil {
		r.fetchForEntry(effects.Missed)
		return nil
	}
	if publishes && batch.Proposer == r.id {
		r.proposals.applied = batch.Seq
	}
	if isPending {
		delete(r.proposals.pending, batch.Seq)
	}
	if err != nil {
		r.finishAll(calls, Unknown)
		return err
	}
	if at := r.machine.PrimaryTime(); at != 0 {
		r.time.observe(at)
	}
	if effects.LayoutChanged {
		r.State().View(func(st *store.Store) { r.time.observe(st.LayoutTime()) })
	}
	r.compact.operations += int64(effects.Commands)
	r.reportApplied()
	if publishes && len(effects.Messages) > 0 {
		r.host.Publish(effects.Messages)
	}
	clear(effects.Messages)
	if effects.Split != nil {
		r.split(effects.Split, batch.Proposer, e.GetIndex())
	}
	r.requeueDeferred(calls, effects.Deferred)
	if effects.Merge != nil {
		if err := r.applyMerge(effects.Merge, e.GetIndex()); err != nil {
			r.finishAll(calls, Unknown)
			return err
		}
	}
	r.finishAll(calls, Done)
	applied := Applied{Effects: effects, Unattended: len(calls) < effects.Commands || slices.Contains(calls, nil)}
	for _, h := range r.hooks.All {
		h.Applied(applied)
	}
	if effects.LayoutChanged && r.leading {
		r.hooks.notify(SlotsChanged)
	}
	if effects.TxnProgressed && r.leading {
		r.reads.requeueParked(&r.queue)
		r.host.Wake(r)
	}
	if effects.CopyFrozen {
		r.Absorb()
		r.host.Wake(r)
	}
	r.host.Changed(r)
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
	r.requestReadIndex()
	r.announce()
	return nil
}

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

// TransferLeader starts a leadership transfer to a voter.
func (r *Replica) TransferLeader(to uint64) error {
	switch {
	case !r.leading || !r.running():
		return fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader)
	case !contains(r.config.Voters, to):
		return fmt.Errorf("partition %d: replica %d is not a voter: %w", r.partition, to, cluster.ErrInvalid)
	case to == r.id:
		return nil
	}
	r.rn.TransferLeader(to)
	return nil
}

// IsTransferringLeadership reports whether a leadership transfer is in progress. A transfer is aborted after an
// election timeout.
func (r *Replica) IsTransferringLeadership() bool {
	return r.leading && r.running() && r.rn.BasicStatus().LeadTransferee != 0
}

// TransferToBestVoter starts a leadership transfer to the most up-to-date active voter. It reports whether such a voter
// exists or may exist: a newly elected leader has not heard from its followers yet.
func (r *Replica) TransferToBestVoter() bool {
	if !r.leading || !r.running() {
		return false
	}
	best, match := uint64(0), uint64(0)
	for _, p := range r.progress() {
		if p.ID != r.id && p.Active && contains(r.config.Voters, p.ID) && p.Match >= match {
			best, match = p.ID, p.Match
		}
	}
	if best == 0 {
		return len(r.config.Voters) > 1 && r.ticks-r.electedAt < uint64(r.timing.ElectionTicks)
	}
	r.rn.TransferLeader(best)
	return true
}
