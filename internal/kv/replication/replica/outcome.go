package replica

import (
	"maps"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// This file finishes requests, in particular those that fail or time out. The package comment defines the outcomes.

// finish reports the outcome of a request. A blocking command may keep waiting instead.
func (r *Replica) finish(req *Request, o Outcome) {
	if req.Wait != nil || req.Reserves {
		r.hooks.Waiters.Finish(req, o)
	} else {
		r.host.Finish(req, o)
	}
}

func (r *Replica) finishAll(calls []*Request, o Outcome) {
	for _, req := range calls {
		if req != nil {
			r.finish(req, o)
		}
	}
}

// minBackgroundReplies is the number of calls in an entry from which another goroutine replies to them.
const minBackgroundReplies = 32

// finishApplied finishes the calls of an applied entry. A large entry shows that the owner is busy, so the replies to plain writes
// are left to another goroutine. Like replies from another node, they can then be overtaken by the outcomes of later calls.
func (r *Replica) finishApplied(calls []*Request) {
	if len(calls) < minBackgroundReplies {
		r.finishAll(calls, Done)
		return
	}
	plain := make([]*Request, 0, len(calls))
	for _, req := range calls {
		switch {
		case req == nil:
		case req.Origin == nil || req.Wait != nil || req.Reserves || isTxnStep(req):
			r.finish(req, Done)
		default:
			plain = append(plain, req)
		}
	}
	r.host.Background(func() {
		for _, req := range plain {
			r.host.Finish(req, Done)
		}
	})
}

// rejectQueued finishes all queued requests with NotExecuted.
func (r *Replica) rejectQueued() {
	r.rejectQueuedWrites()
	r.rejectQueuedReads()
}

// rejectQueuedWrites finishes all queued writes with NotExecuted. It loops because the host, which submits no
// successors of a rejected write, may have queued some before it saw the rejection.
func (r *Replica) rejectQueuedWrites() {
	for {
		r.queue.Lock()
		writes := r.queue.writes
		r.queue.writes = nil
		r.queue.Unlock()
		if len(writes) == 0 {
			return
		}
		r.finishAll(writes, NotExecuted)
	}
}

func (r *Replica) rejectQueuedReads() {
	r.queue.Lock()
	reads := r.queue.reads
	r.queue.reads = nil
	r.queue.Unlock()
	r.finishAll(reads, NotExecuted)
}

// HasUnresolvedProposals reports whether the replica has lost leadership and does not yet know the outcome of all
// writes that it proposed.
func (r *Replica) HasUnresolvedProposals() bool { return !r.leading && len(r.proposals.pending) > 0 }

// stopLeading returns the requests that only a leader can finish. Proposals stay pending because they may still commit
// (see failSupersededProposals). Queued writes are rejected once those are resolved.
func (r *Replica) stopLeading() {
	r.endPause(cluster.ErrNotLeader)
	r.reads.requeueParked(&r.queue)
	r.reads.fail(r)
	r.hooks.notify(SteppedDown)
}

// failSupersededProposals rejects proposals that can never commit. Terms never decrease along a log, so once an entry
// of term is applied, no entry of an earlier term can follow. All preceding entries must have been applied
// individually, since a snapshot could hide the proposals (see abandonProposalsInSnapshot).
//
// Queued writes are rejected too, so that they do not overtake the failed ones.
func (r *Replica) failSupersededProposals(term uint64) {
	if r.proposals.openTerm < term {
		r.proposals.openTerm = 0
	}
	failed := false
	for _, seq := range slices.Sorted(maps.Keys(r.proposals.pending)) {
		if p := r.proposals.pending[seq]; p.term < term {
			delete(r.proposals.pending, seq)
			r.finishAll(p.calls, NotExecuted)
			failed = true
		}
	}
	if failed {
		r.rejectQueuedWrites()
	}
}

// abandonProposalsInSnapshot finishes with Unknown the proposals that may be covered by a snapshot ending in term: the
// snapshot does not show whether they committed. Proposals of later terms follow the snapshot and stay pending.
func (r *Replica) abandonProposalsInSnapshot(term uint64) {
	r.abandonMessages()
	r.abandonProposals(term)
}

// abandonProposals finishes with Unknown the proposals of all terms up to the given one.
func (r *Replica) abandonProposals(term uint64) {
	for _, seq := range slices.Sorted(maps.Keys(r.proposals.pending)) {
		if p := r.proposals.pending[seq]; p.term <= term {
			delete(r.proposals.pending, seq)
			r.finishAll(p.calls, Unknown)
		}
	}
}

// abandonMessages is called when the replica may never apply its open proposals. They can still commit, and no other replica would
// publish their messages.
func (r *Replica) abandonMessages() {
	if r.proposals.openTerm != 0 {
		r.proposals.openTerm = 0
		r.host.LoseMessages()
	}
}

// expireCalls finishes the requests whose deadline has passed, with Unknown if they were proposed and with NotExecuted
// otherwise.
func (r *Replica) expireCalls(now int64) {
	(&Leader{r}).expireRequeued(now)
	r.queue.Lock()
	writes := TakeExpired(&r.queue.writes, now)
	reads := TakeExpired(&r.queue.reads, now)
	r.queue.Unlock()
	r.finishAll(writes, NotExecuted)
	r.finishAll(reads, NotExecuted)
	(&Leader{r}).ExpireLockWaits(&r.reads.parked, now)
	r.reads.expire(r, now)
	if len(r.proposals.pending) == 0 {
		return
	}
	for _, seq := range slices.Sorted(maps.Keys(r.proposals.pending)) {
		p := r.proposals.pending[seq]
		waiting := false
		for i, req := range p.calls {
			switch {
			case req == nil:
			case req.isUnconfirmed(now):
				p.calls[i] = nil
				r.finish(req, Unknown)
			default:
				waiting = true
			}
		}
		if !waiting {
			delete(r.proposals.pending, seq)
		}
	}
}

// ExtendDeadlines adds by nanoseconds to the deadline of every request that is queued, proposed or waiting for a
// quorum.
func (r *Replica) ExtendDeadlines(by int64) {
	extend := func(calls []*Request) { ExtendDeadlines(calls, by) }
	r.queue.Lock()
	extend(r.queue.writes)
	extend(r.queue.reads)
	r.queue.Unlock()
	r.hooks.Locks.ExtendDeadlines(by)
	extend(r.reads.parked)
	for _, b := range slices.Concat(r.reads.unconfirmed, r.reads.waiting) {
		extend(b.calls)
	}
	for _, p := range r.proposals.pending {
		extend(p.calls)
		for _, req := range p.calls {
			if req != nil && req.IsBlockingPop() { // it is no longer waiting for an element
				req.Deadline = min(req.Deadline, math.MaxInt64-by) + by
			}
		}
	}
}
