package replica

import (
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/store"
)

const (
	// maxBatchBytes is the size at which a batch is closed. A single command may exceed it.
	maxBatchBytes = 1 << 20
	// maxUnsynced is how many of the leader's entries may await a local sync at a time. The next batch accumulates
	// during the sync.
	maxUnsynced = 1
)

// queue passes requests from the submitting goroutines to the owner.
type queue struct {
	sync.Mutex
	closed bool // the owner has stopped
	writes []*Request
	reads  []*Request
}

// proposals tracks the writes that have been proposed and not yet applied.
type proposals struct {
	pending    map[uint64]*proposal // by sequence number
	sequence   uint64
	unsynced   int
	buffer     []*Request // reused for building a batch
	requestIDs []byte     // encoded IDs of the batch's forwarded writes
	// applied is the sequence number of the last own batch applied in this term. invalidatedBy is the number of the last
	// batch that may remove state which shortened commands refer to; see shortened.
	applied, invalidatedBy uint64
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
func (r *Replica) Submit(c *Request) bool {
	r.queue.Lock()
	if r.queue.closed {
		r.queue.Unlock()
		return false
	}
	if c.IsWrite() {
		r.queue.writes = append(r.queue.writes, c)
	} else {
		r.queue.reads = append(r.queue.reads, c)
	}
	r.queue.Unlock()
	r.host.Wake(r)
	return true
}

// take removes a batch of writes from the queue, in order. If isLast is not nil, it may end the batch after any call.
func (q *queue) take(into []*Request, isLast func(*command.Call) bool) []*Request {
	q.Lock()
	defer q.Unlock()
	size, n := 0, 0
	for n < len(q.writes) && (n == 0 || size < maxBatchBytes && (isLast == nil || !isLast(q.writes[n-1].Call))) {
		for _, a := range q.writes[n].Call.Args {
			size += len(a) + 4
		}
		n++
	}
	into = append(into[:0], q.writes[:n]...)
	rest := copy(q.writes, q.writes[n:])
	clear(q.writes[rest:])
	q.writes = q.writes[:rest]
	return into
}

// proposeQueued proposes the queued writes as one entry.
//
// A client's writes must stay in order even if they are retried elsewhere. So while earlier proposals are unresolved,
// later writes wait instead of being rejected.
func (r *Replica) proposeQueued() {
	p := &r.proposals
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
	p.buffer = r.takeBatch(p.buffer)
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
	p.pending[p.sequence] = &proposal{term: r.raftTerm, calls: calls, scripts: scripts}
}

// close makes Submit reject further requests.
func (q *queue) close() {
	q.Lock()
	defer q.Unlock()
	q.closed = true
}

// payloads pools the buffers in which entries are built; replicate copies them.
var payloads = sync.Pool{New: func() any { return new([]byte) }}

// propose encodes calls as the next batch and replicates it.
func (r *Replica) propose(calls []*Request) error {
	names, err := r.encodeRequestIDs(calls)
	if err != nil {
		return err
	}
	// Set this before reading the clock, so that a read that does not see it started before the batch's time.
	r.reads.inFlightSince.CompareAndSwap(0, max(r.time.latest.Load(), 1))
	buf := payloads.Get().(*[]byte)
	now, format, allowed := r.time.next(), 1, r.host.Format()
	payload := command.AppendBatchHeader((*buf)[:0], r.id, r.proposals.sequence+1, now)
	if scripts := countScripts(calls); scripts > 0 && allowed >= formats.ScriptMicroseconds {
		payload = command.AppendScriptTime(payload, now, r.time.reserveMicros(now, scripts)) // batchFormat covers it
	}
	if len(names) > 0 {
		payload, format = command.AppendRequestIDs(payload, names)
	}
	if r.limits.growth.Bytes > 0 {
		payload, format = r.limits.growth.AppendTo(payload)
	}
	for _, c := range calls {
		payload = command.AppendCommand(payload, r.shortened(c))
		format = max(format, c.Call.Spec.LoggedFormat(c.Call.Args, allowed))
	}
	command.SetFormat(payload, r.batchFormat(format))
	if format >= formats.CompressedBatches && slices.ContainsFunc(calls, isTxnStep) {
		payload = command.CompressBatch(payload)
	}
	err = r.replicate(payload)
	if cap(payload) <= 2*maxBatchBytes { // a full batch ends after maxBatchBytes
		*buf = payload
		payloads.Put(buf)
	}
	return err
}

// batchFormat returns the format of a new batch whose commands need the given one. A format also corrects the behavior of older commands
// (see command.Context.Allows), and that must not depend on the other commands of their batch.
func (r *Replica) batchFormat(needed int) int {
	if allowed := min(r.host.Format(), formats.Latest); allowed >= formats.UniformBatches {
		return max(needed, allowed)
	}
	return needed
}

func countScripts(calls []*Request) (n int) {
	for _, c := range calls {
		n += c.Call.Spec.CountScripts(c.Call.Args)
	}
	return n
}

func isTxnStep(c *Request) bool { return c.Call.Spec.Step != command.NoStep }

// shortened returns the arguments to log for c, omitting data that the state already has. Nothing is omitted while an
// in-flight batch may remove that data.
func (r *Replica) shortened(c *Request) [][]byte {
	args := c.logArgs()
	if c.Call.Spec.Shorten == nil {
		return args
	}
	var short [][]byte
	p, invalidates := &r.proposals, false
	r.State().View(func(st *store.Store) { short, invalidates = c.Call.Spec.Shorten(st, args) })
	if !invalidates && (p.invalidatedBy <= p.applied || &short[0] == &args[0]) {
		return short
	}
	p.invalidatedBy = p.sequence + 1
	return args
}

// replicate appends payload to the group's log; every write goes through it. It does not retain payload.
func (r *Replica) replicate(payload []byte) error {
	if r.fastPath == nil && r.canUseFastPath() {
		r.fastPath = newFastPath(r)
	}
	if r.fastPath != nil {
		return r.fastPath.append(payload)
	}
	return r.rn.Propose(payload)
}

// putBack undoes take.
func (q *queue) putBack(calls []*Request) {
	q.Lock()
	q.writes = append(calls, q.writes...)
	q.Unlock()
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
	for _, seq := range slices.Sorted(maps.Keys(r.proposals.pending)) {
		if p := r.proposals.pending[seq]; p.term <= term {
			delete(r.proposals.pending, seq)
			r.finishAll(p.calls, Unknown)
		}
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
		for i, c := range p.calls {
			switch {
			case c == nil:
			case c.isUnconfirmed(now):
				p.calls[i] = nil
				r.finish(c, Unknown)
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
		for _, c := range p.calls {
			if c != nil && c.IsBlockingPop() { // it is no longer waiting for an element
				c.Deadline = min(c.Deadline, math.MaxInt64-by) + by
			}
		}
	}
}

// finish reports the outcome of a request. A blocking command may keep waiting instead.
func (r *Replica) finish(c *Request, o Outcome) {
	if c.Wait != nil || c.Reserves {
		r.hooks.Waiters.Finish(c, o)
	} else {
		r.host.Finish(c, o)
	}
}

func (r *Replica) finishAll(calls []*Request, o Outcome) {
	for _, c := range calls {
		if c != nil {
			r.finish(c, o)
		}
	}
}
