package replica

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"go.etcd.io/raft/v3"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Without a lease, a read confirms leadership with a quorum and then waits until the commit index at that time is
// applied (ReadIndex; Ongaro, 6.4). Reads that arrive in the same round share one request.
//
// Raft can silently drop a ReadIndex request, for example when the group shrinks to one voter. The latest request is
// therefore repeated after a membership change and after a timeout. Its response also confirms all earlier requests.

// reads tracks the reads that wait for a quorum or for entries to be applied.
type reads struct {
	*member
	sequence    uint64      // of the latest ReadIndex request
	unconfirmed []readBatch // in sequence order
	requestedAt uint64      // ticks
	waiting     []readBatch // confirmed, in index order
	// parked holds the reads that found a key locked by a transaction, reserved, or expiring while a write was in flight.
	// They are retried when that may have changed.
	parked []*Request
	// sent is the highest of raft's own ReadIndex sequence numbers sent in a heartbeat in this term.
	sent uint64
	// inFlightSince is read by any goroutine; see command.Call.InFlightSince.
	inFlightSince atomic.Int64
	reserved      reservedKeys
}

// readBatch is a group of reads that share a ReadIndex request.
type readBatch struct {
	at    uint64 // request sequence; once confirmed, the index to wait for
	calls []*Request
	// onConfirm, if not nil, is called with the quorum's response; see confirmLeadership.
	onConfirm func(error)
}

// readIndexRetryTicks is the timeout after which a ReadIndex request is repeated.
const readIndexRetryTicks = 6

// TryRead serves a read immediately under the lease and reports whether it did. If not, the call has no reply. now is a
// monotonic time after the call arrived. It is safe to call from any goroutine.
//
// It does not serve keys that are locked by a cross-partition transaction or have moved in a split.
//
// Reading the clocks is a large part of the cost of a read, so it is done once, and key expiry is derived from now. A
// brief read is validated afterwards. Any other may outlast the lease, so it is validated beforehand: if the lease was
// valid at some time after the call arrived, the store has every write acknowledged before then.
func (r *Replica) TryRead(c *command.Call, now int64) bool {
	c.Locked = false
	check, ok := r.lease.begin(now)
	if !ok {
		return false
	}
	at, ok := r.time.correct(now, r.lease.wall(now))
	if !ok {
		return false
	}
	if !c.Inline {
		if monotonic, wall := ReadBoth(r.clock); !r.lease.stillValid(check, monotonic, wall) {
			return false
		}
		r.executeRead(c, at/1e6)
		return !c.Locked && !c.WrongPartition && !c.Missed()
	}
	r.executeRead(c, at/1e6)
	if monotonic, wall := ReadBoth(r.clock); c.Locked || c.WrongPartition || !r.lease.stillValid(check, monotonic, wall) {
		c.Out.Reset()
		return false
	}
	return true
}

// ReadAny serves a read from the locally applied, possibly stale, state and reports whether it did; an empty replica
// cannot. It is safe to call from any goroutine.
func (r *Replica) ReadAny(req *Request) bool {
	r.published.Lock()
	usable := r.published.readable
	r.published.Unlock()
	st := r.store.Load()
	if !usable || r.isLoading() || st.Access() != store.Writable { // only the leaders of a standby agree on a consistent point
		return false
	}
	req.Call.ReadAny = true // a stale read need not wait for in-flight writes
	r.executeRead(req.Call, r.time.nodeMillis())
	// It may have read the placeholder for a snapshot, or be behind the leader's layout.
	if st != r.store.Load() || command.IsLayoutError(req.Call.Out.Buf) {
		req.Call.Out.Reset()
		return false
	}
	return !req.Call.WrongPartition && !req.Call.Missed()
}

// executeRead runs a read against the current store. nodeTime is in Unix milliseconds.
func (r *Replica) executeRead(c *command.Call, nodeTime int64) {
	for {
		latest := r.time.latest.Load()
		if r.executeReadAt(c, max(nodeTime, latest)); r.time.latest.Load() >= latest {
			return
		}
		c.Out.Reset() // the time has been reset meanwhile
	}
}

func (r *Replica) executeReadAt(c *command.Call, now int64) {
	if r.reads.reserved.count.Load() > 0 && r.reads.reserved.delay(c, now) {
		return
	}
	if c.InFlightSince = 0; !c.ReadAny {
		c.InFlightSince = r.reads.inFlightSince.Load()
	}
	if c.InFlightSince != 0 && c.FirstTried != 0 {
		// The read keeps its time, so it waits only for the writes that were in flight then. A reset may have undone that time.
		now = max(min(c.FirstTried, now), c.InFlightSince)
	}
	if c.Spec.CountScripts(c.Args) > 0 {
		c.Micros = command.MicrosAt(now, r.time.nodeMicros())
	}
	r.State().Read(c, now, r.partition, r.partitionCount.Load(), r.databases)
	if c.Locked && c.FirstTried == 0 {
		c.FirstTried = now
	}
}

// advanceInFlight accounts for the writes that were applied in this round, and retries the reads that waited for them.
func (r *Replica) advanceInFlight() {
	before, since := r.reads.inFlightSince.Load(), int64(0)
	if before != 0 && r.leading && r.proposals.lastApplied < r.proposals.sequence {
		since = max(before, r.machine.Now())
	}
	if since == before {
		return
	}
	r.reads.inFlightSince.Store(since)
	if len(r.reads.parked) > 0 {
		r.reads.requeueParked(&r.queue)
		r.host.Wake(r)
	}
}

// startReads serves the queued reads under the lease or on the fast path if it can, and issues one ReadIndex request
// for the rest.
//
// It waits until an entry of the leader's own term is applied. Raft skips that wait for a single voter and would return
// its initial commit index, which may precede writes acknowledged before a restart.
func (r *Replica) startReads() {
	if !r.isServing() {
		return
	}
	r.queue.Lock()
	calls := r.queue.reads
	r.queue.reads = nil
	r.queue.Unlock()
	var unconfirmed []*Request
	now := r.clock.Monotonic()
	for _, req := range calls {
		switch {
		case r.TryRead(req.Call, now), r.readFastPath(req.Call):
			r.host.Finish(req, Done)
		case req.Call.WrongPartition:
			r.returnMisrouted(req)
		case req.Call.Missed():
			r.fetchForRead(req)
		case req.Call.Locked:
			r.reads.parked = append(r.reads.parked, req)
		default:
			unconfirmed = append(unconfirmed, req)
		}
	}
	if len(unconfirmed) > 0 {
		r.reads.askQuorum(readBatch{calls: unconfirmed})
	}
}

// askQuorum issues a new ReadIndex request for b.
func (rs *reads) askQuorum(b readBatch) {
	rs.sequence++
	b.at = rs.sequence
	rs.unconfirmed = append(rs.unconfirmed, b)
	rs.requestReadIndex()
}

// requestReadIndex sends or resends the latest ReadIndex request.
func (rs *reads) requestReadIndex() {
	if rs.leading && len(rs.unconfirmed) > 0 {
		rs.requestedAt = rs.ticks
		rs.rn.ReadIndex(binary.BigEndian.AppendUint64(nil, rs.sequence))
	}
}

// confirm handles a ReadIndex response.
func (rs *reads) confirm(s raft.ReadState) {
	sequence := binary.BigEndian.Uint64(s.RequestCtx)
	for len(rs.unconfirmed) > 0 && rs.unconfirmed[0].at <= sequence {
		if onConfirm := rs.unconfirmed[0].onConfirm; onConfirm != nil {
			onConfirm(nil)
		}
		rs.waiting = append(rs.waiting, readBatch{at: s.Index, calls: rs.unconfirmed[0].calls})
		rs.unconfirmed = rs.unconfirmed[1:]
	}
}

// serveReads executes the confirmed reads whose index is applied.
func (r *Replica) serveReads() {
	for len(r.reads.waiting) > 0 && r.reads.waiting[0].at <= r.applied {
		for _, req := range r.reads.waiting[0].calls {
			switch r.executeRead(req.Call, r.time.nodeMillis()); {
			case req.Call.WrongPartition:
				r.returnMisrouted(req)
			case req.Call.Missed():
				r.fetchForRead(req)
			case req.Call.Locked:
				r.reads.parked = append(r.reads.parked, req)
			default:
				r.host.Finish(req, Done)
			}
		}
		r.reads.waiting = r.reads.waiting[1:]
	}
}

// requeueParked moves the parked reads to the front of the queue.
func (rs *reads) requeueParked(q *queue) {
	if len(rs.parked) > 0 {
		q.Lock()
		q.reads = append(rs.parked, q.reads...)
		q.Unlock()
		rs.parked = nil
	}
}

// fail rejects all pending reads, which can always be retried elsewhere.
func (rs *reads) fail(r *Replica) {
	for _, b := range slices.Concat(rs.unconfirmed, rs.waiting) {
		r.finishAll(b.calls, NotExecuted)
	}
	asked := rs.unconfirmed
	rs.unconfirmed, rs.waiting = nil, nil
	for _, b := range asked {
		if b.onConfirm != nil {
			b.onConfirm(fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader))
		}
	}
}

// expire rejects the reads whose deadline has passed.
func (rs *reads) expire(r *Replica, now int64) {
	for _, batches := range [][]readBatch{rs.unconfirmed, rs.waiting} {
		for i := range batches {
			r.finishAll(TakeExpired(&batches[i].calls, now), NotExecuted)
		}
	}
	rs.unconfirmed = slices.DeleteFunc(rs.unconfirmed, func(b readBatch) bool { return len(b.calls) == 0 && b.onConfirm == nil })
}
