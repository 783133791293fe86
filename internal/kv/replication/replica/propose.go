package replica

import (
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// maxBatchBytes is the size at which a batch is closed. A single command may exceed it.
	maxBatchBytes = 1 << 20
	// maxUnsynced is how many of the leader's entries may await a local sync at a time. The next batch accumulates
	// during the sync.
	maxUnsynced = 1
)

// proposals tracks the writes that have been proposed and not yet applied.
type proposals struct {
	*member
	pending    map[uint64]*proposal // by sequence number
	sequence   uint64
	unsynced   int
	buffer     []*Request // reused for building a batch
	requestIDs []byte     // encoded IDs of the batch's forwarded writes
	// lastApplied is the sequence number of the last own batch applied in this term. invalidatedBy is the number of the last
	// batch that may remove state which shortened commands refer to; see shortened.
	lastApplied, invalidatedBy uint64
	// firstTerm is the term of this process's first proposal. openTerm is the term of its latest one, until that has been applied or
	// can no longer commit. Both are 0 without such a proposal.
	firstTerm, openTerm uint64
}

// proposal is an entry proposed by this replica.
type proposal struct {
	term  uint64
	calls []*Request // nil where the caller has stopped waiting
	// scripts holds the sources of the calls that may be deferred.
	scripts sources
}

// Submit queues a request, whose outcome is reported through Host.Finish. It returns false and does nothing if the
// replica is closed because it was removed or the node is stopping.
func (r *Replica) Submit(req *Request) bool {
	r.queue.Lock()
	if r.queue.closed {
		r.queue.Unlock()
		return false
	}
	if req.IsWrite() {
		r.queue.writes = append(r.queue.writes, req)
	} else {
		r.queue.reads = append(r.queue.reads, req)
	}
	r.queue.Unlock()
	r.host.Wake(r)
	return true
}

// proposeQueued proposes the queued writes as one entry.
//
// A client's writes must stay in order even if they are retried elsewhere. So while earlier proposals are unresolved,
// later writes wait instead of being rejected.
func (r *Replica) proposeQueued() {
	p := &r.proposals
	r.finishWithdrawn()
	if !r.leading {
		if len(p.pending) == 0 {
			r.rejectQueued()
		} else {
			r.rejectQueuedReads()
		}
		return
	}
	if p.unsynced >= maxUnsynced || r.hooks.Locks.LockInFlight() {
		return
	}
	if r.appliedTerm != r.raftTerm {
		// Proposals of earlier terms may still fail (see failSupersededProposals), and entries of those terms may have
		// timestamps ahead of the local clock (see logTime).
		return
	}
	if r.writesPaused() {
		r.drainTxns()
		return
	}
	if access := r.State().Access(); access != store.Writable {
		r.proposeWithoutClients(access)
		return
	}
	for _, h := range r.hooks.All {
		if r.shape.Frozen != 0 {
			break // no key may change
		}
		if h.Prepare(); r.fastPath != nil && p.unsynced > 0 {
			return // the hook proposed an entry, and the fast path allows only one in flight
		}
	}
	p.buffer = r.tier.takeBatch(&r.queue, r.State(), p.buffer)
	batch := p.buffer
	if len(batch) > 0 {
		// A retry of a write that was already executed must get its reply even if it would now be rejected.
		batch = r.admitByCapacity(r.rejectMisrouted(r.hooks.Retries.Deduplicate(batch)))
	}
	for _, h := range r.hooks.All {
		batch = h.Admit(batch)
	}
	calls := slices.Clone(batch)
	clear(batch)
	clear(p.buffer)
	if len(calls) > 0 {
		r.proposeOrReturn(calls)
	}
	r.releaseUnproposed()
}

// proposeOrReturn proposes calls as the next entry. If that fails, it rejects or requeues them.
func (r *Replica) proposeOrReturn(calls []*Request) {
	p := &r.proposals
	scripts := r.limits.markDependents(calls)
	if err := r.propose(calls); err != nil {
		// The proposal was dropped without reaching the log: leadership was lost or is being transferred, or too much
		// is uncommitted.
		for _, h := range r.hooks.All {
			calls = h.Dropped(calls)
		}
		r.reads.requeueParked(&r.queue)
		if len(p.pending) == 0 {
			r.finishAll(calls, NotExecuted)
			r.rejectQueuedWrites() // they must not overtake calls
		} else {
			r.queue.putBack(calls)
		}
		return
	}
	p.sequence++
	p.firstTerm, p.openTerm = cmp.Or(p.firstTerm, r.raftTerm), r.raftTerm
	p.pending[p.sequence] = &proposal{term: r.raftTerm, calls: calls, scripts: scripts}
}

// replicate appends payload to the group's log; every write goes through it. It does not retain payload.
func (r *Replica) replicate(payload []byte) (err error) {
	if r.fastPath == nil && r.canUseFastPath() {
		r.fastPath = newFastPath(r)
	}
	if r.fastPath != nil {
		err = r.fastPath.append(payload)
	} else {
		err = r.rn.Propose(payload)
	}
	if err == nil {
		r.host.Proposed()
	}
	return err
}
