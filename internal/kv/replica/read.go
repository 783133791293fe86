package replica

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"go.etcd.io/raft/v3"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// Reads without a lease ask a quorum whether this replica still leads, and then
// wait until everything that was committed when they asked is applied (ReadIndex;
// Ongaro, 6.4). All reads that arrive while one question is out share the next.
//
// The library can lose a question without a word: the one that is open when a group
// shrinks to one voter, for example, whom nobody answers any more. So the newest question
// is asked again when the members have changed, and after a while without an answer. Its
// answer stands for those before it too.

// reads are the reads that wait for a quorum or for entries to be applied.
type reads struct {
	sequence uint64      // of the newest question
	asked    []readBatch // by rising sequence
	askedAt  uint64      // ticks
	waiting  []readBatch // confirmed, by rising index
	// sent is how many questions of this term the heartbeats have carried, as the library
	// counts them.
	sent uint64
	// inFlightSince is read by any goroutine; see command.Call.InFlightSince.
	inFlightSince atomic.Int64
}

// readBatch are reads that wait for the same.
type readBatch struct {
	at    uint64 // sequence of their question, then the index that must be applied
	calls []*Request
	// proven, if not nil, waits for the quorum's answer itself; see proveLead.
	proven func(error)
}

// askReadsAgain is after how many ticks without an answer the quorum is asked again.
const askReadsAgain = 6

// TryRead answers a read at once if a lease allows it, and tells whether it did. now is a
// monotonic time after the call has come. If it did not, the call is untouched. Any
// goroutine may call it.
//
// A read of a key that a transaction over several partitions has locked is not answered, nor one that has to go
// elsewhere since the partition was split.
//
// Reading the clocks is a good part of what a read costs, so it is done once: whether a key
// has expired is told from now. A brief read is validated afterwards. Any other may outlast the lease, so it is validated
// beforehand: if the lease held at some time after the call arrived, the store has every write acknowledged before then.
func (r *Replica) TryRead(c *command.Call, now int64) bool {
	c.Locked = false
	check, ok := r.lease.begin(now)
	if !ok {
		return false
	}
	if !c.Brief {
		if monotonic, wall := readBoth(r.clock); !r.lease.held(check, monotonic, wall) {
			return false
		}
		r.run(c, r.notBeforeLog(r.lease.wallMillis(now)))
		return !c.Locked && !c.Astray
	}
	r.run(c, r.notBeforeLog(r.lease.wallMillis(now)))
	if monotonic, wall := readBoth(r.clock); c.Locked || c.Astray || !r.lease.held(check, monotonic, wall) {
		c.Out.Reset()
		return false
	}
	return true
}

// ReadAny answers a read from whatever this replica has applied, possibly behind.
// It tells whether it did: an empty replica cannot. Any goroutine may call it.
func (r *Replica) ReadAny(c *Request) bool {
	r.published.Lock()
	usable := r.published.readable
	r.published.Unlock()
	st := r.store.Load()
	if !usable || r.isLoading() {
		return false
	}
	c.Call.ReadAny = true // it may be behind, so nothing that is under way is worth a wait
	r.run(c.Call, r.now())
	if st != r.store.Load() { // it may have read the placeholder for a snapshot
		c.Call.Out.Reset()
		return false
	}
	return !c.Call.Astray
}

// run executes a read on the store as it is, at a time in milliseconds since the Unix epoch.
func (r *Replica) run(c *command.Call, now int64) {
	if c.InFlightSince = 0; !c.ReadAny {
		c.InFlightSince = r.reads.inFlightSince.Load()
	}
	if c.InFlightSince != 0 && c.FirstTried != 0 {
		// The read keeps its time, so it waits only for the writes that were in flight then.
		now = max(c.FirstTried, c.InFlightSince)
	}
	r.contexts.Read(c, r.store.Load(), now, r.partition, r.count.Load(), r.databases)
	if c.Locked && c.FirstTried == 0 {
		c.FirstTried = now
	}
}

// advanceInFlight accounts for the writes that were applied in this round, and retries the reads that waited for them.
func (r *Replica) advanceInFlight() {
	before, since := r.reads.inFlightSince.Load(), int64(0)
	if before != 0 && r.leading && r.proposals.applied < r.proposals.sequence {
		since = max(before, r.context.Now)
	}
	if since == before {
		return
	}
	r.reads.inFlightSince.Store(since)
	if len(r.parked.reads) > 0 {
		r.returnParkedReads()
		r.host.Wake(r)
	}
}

// now is the time in milliseconds since the Unix epoch. Any goroutine may call it.
func (r *Replica) now() int64 { return r.notBeforeLog(r.clock.WallMillis()) }

// notBeforeLog returns what a clock shows, but never a time before that of a batch in the
// log: under a leader whose clock is behind, what had expired must not come back.
func (r *Replica) notBeforeLog(wallMillis int64) int64 { return max(wallMillis, r.newest.Load()) }

// stamp returns the time for a new batch, which is never before that of an earlier one.
func (r *Replica) stamp() int64 {
	r.noteTime(r.now())
	return r.newest.Load()
}

// noteTime takes note of the time of a batch. Only the owner calls it.
func (r *Replica) noteTime(t int64) { r.newest.Store(max(t, r.newest.Load())) }

// askReads starts one question to the quorum for all queued reads, unless the
// lease answers them or there is nobody to ask.
//
// It waits until an entry of this leader's own term is applied. For a single voter the
// library does not: it would answer with the commit index that it started with, which may
// be older than what an earlier life has acknowledged.
func (r *Replica) askReads() {
	if !r.leading || r.appliedTerm != r.raftTerm {
		return
	}
	r.queue.Lock()
	calls := r.queue.reads
	r.queue.reads = nil
	r.queue.Unlock()
	var ask []*Request
	now := r.clock.Monotonic()
	for _, c := range calls {
		switch {
		case r.TryRead(c.Call, now), r.readAlone(c.Call):
			r.host.Finish(c, Done)
		case c.Call.Astray:
			r.sendAway(c)
		case c.Call.Locked:
			r.parked.reads = append(r.parked.reads, c)
		default:
			ask = append(ask, c)
		}
	}
	if len(ask) == 0 {
		return
	}
	r.reads.sequence++
	r.reads.asked = append(r.reads.asked, readBatch{at: r.reads.sequence, calls: ask})
	r.askQuorum()
}

// askQuorum asks the newest question, for the first time or again.
func (r *Replica) askQuorum() {
	if r.leading && len(r.reads.asked) > 0 {
		r.reads.askedAt = r.ticks
		r.rn.ReadIndex(binary.BigEndian.AppendUint64(nil, r.reads.sequence))
	}
}

// confirmed notes the quorum's answer.
func (rs *reads) confirmed(s raft.ReadState) {
	sequence := binary.BigEndian.Uint64(s.RequestCtx)
	for len(rs.asked) > 0 && rs.asked[0].at <= sequence {
		if proven := rs.asked[0].proven; proven != nil {
			proven(nil)
		}
		rs.waiting = append(rs.waiting, readBatch{at: s.Index, calls: rs.asked[0].calls})
		rs.asked = rs.asked[1:]
	}
}

// serveReads answers the reads whose index is applied.
func (r *Replica) serveReads() {
	for len(r.reads.waiting) > 0 && r.reads.waiting[0].at <= r.applied {
		for _, c := range r.reads.waiting[0].calls {
			switch r.run(c.Call, r.now()); {
			case c.Call.Astray:
				r.sendAway(c)
			case c.Call.Locked:
				r.parked.reads = append(r.parked.reads, c)
			default:
				r.host.Finish(c, Done)
			}
		}
		r.reads.waiting = r.reads.waiting[1:]
	}
}

// fail gives all waiting reads back: a read can always be tried elsewhere.
func (rs *reads) fail(r *Replica) {
	for _, b := range slices.Concat(rs.asked, rs.waiting) {
		r.finishAll(b.calls, NotExecuted)
	}
	asked := rs.asked
	rs.asked, rs.waiting = nil, nil
	for _, b := range asked {
		if b.proven != nil {
			b.proven(fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader))
		}
	}
}

// expire gives back reads whose deadline has passed.
func (rs *reads) expire(r *Replica, now int64) {
	for _, batches := range [][]readBatch{rs.asked, rs.waiting} {
		for i := range batches {
			r.finishAll(splitExpired(&batches[i].calls, now), NotExecuted)
		}
	}
	rs.asked = slices.DeleteFunc(rs.asked, func(b readBatch) bool { return len(b.calls) == 0 && b.proven == nil })
}
