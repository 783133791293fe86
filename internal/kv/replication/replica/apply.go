package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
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
			r.lease.renew(r.clock.Monotonic())
			r.statusStale = true
			if r.isServing() {
				r.announce() // the leader can serve from now on
			}
		}
	}
	return true
}

// applyBatch applies one entry to the state machine and acts on its effects. The resulting state is the same on all
// replicas; the proposer also replies to the callers.
func (r *Replica) applyBatch(e *raftpb.Entry) error {
	b, err := batch.Decode(e.GetData())
	if err != nil {
		return err
	}
	var calls []*Request
	isPending := false
	if b.Proposer == r.id {
		// Sequence numbers restart with the process, so the term must match too.
		p := r.proposals.pending[b.Seq]
		if p != nil && p.term == e.GetTerm() {
			calls, isPending = p.calls, true
		}
	}
	// Only the process that proposed the entry publishes, even if it has stepped down since, so a message is delivered once.
	isOwn := b.Proposer == r.id && r.proposals.firstTerm != 0 && e.GetTerm() >= r.proposals.firstTerm
	leads := r.leading && e.GetTerm() == r.raftTerm
	publishes := leads || isOwn
	entry := state.Entry{Batch: b, Notify: publishes, OnKeyReady: r.hooks.Waiters.KeyListener(), MayMiss: true, Loads: r.tier.loads}
	entry.Time, entry.CopyRoom = &r.time, r.limits.pressure.CopyRoom
	if polls := r.host.LongPolls(); polls != nil && leads {
		entry.OnAppended = polls.ServeStreams
	}
	r.time.observe(b.Now)
	r.observer = applyObserver{r: r, calls: calls}
	effects, err := r.machine.Apply(r.store.Load(), entry, &r.observer)
	r.observer.calls, r.tier.loads = nil, nil
	if effects.Missed != nil && err == nil {
		r.fetchForEntry(effects.Missed)
		return nil
	}
	if leads && b.Proposer == r.id {
		r.proposals.lastApplied = b.Seq
	}
	if isPending {
		delete(r.proposals.pending, b.Seq)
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
	if isOwn && b.Seq == r.proposals.sequence {
		r.proposals.openTerm = 0
	}
	if effects.Split != nil {
		r.split(effects.Split, b.Proposer, e.GetIndex())
	}
	r.requeueDeferred(calls, effects.Deferred)
	if effects.Merge != nil {
		if err := r.applyMerge(effects.Merge, e.GetIndex()); err != nil {
			r.finishAll(calls, Unknown)
			return err
		}
	}
	r.finishApplied(calls)
	applied := Applied{Effects: effects, Unattended: len(calls) < effects.Commands || slices.Contains(calls, nil)}
	for _, h := range r.hooks.All {
		h.Applied(applied)
	}
	if effects.LayoutChanged && r.leading {
		r.hooks.notify(SlotsChanged)
	}
	if effects.TimeReset && r.isWritable() {
		r.endReshape()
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
