package replica

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
)

// Leader is the view of a replica that its hooks have. Only the owner may call its methods.
type Leader struct{ r *Replica }

// Partition returns the replica's partition.
func (l *Leader) Partition() uint32 { return l.r.partition }

// Partitions estimates the number of partitions in the cluster, not counting merged ones.
func (l *Leader) Partitions() uint32 {
	return min(l.r.partitionCount.Load(), uint32(ring.Slots/max(l.r.shape.Slots.Len(), 1)))
}

// State returns the applied state.
func (l *Leader) State() *state.Store { return l.r.State() }

// InitialLayout returns the database layout with which the cluster was created.
func (l *Leader) InitialLayout() ring.Layout { return l.r.databases }

// Pressure returns the memory pressure that the Gate last reported.
func (l *Leader) Pressure() capacity.Pressure { return l.r.limits.pressure }

// Clock returns the node's clock.
func (l *Leader) Clock() Clock { return l.r.clock }

// Ticks returns the number of ticks since the replica was opened.
func (l *Leader) Ticks() uint64 { return l.r.ticks }

// Now returns the Unix time in milliseconds by which keys expire. It is never before the latest batch.
func (l *Leader) Now() int64 { return l.r.time.now() }

// NextBatchTime returns the timestamp for a new entry. No later entry or read has an earlier one.
func (l *Leader) NextBatchTime() int64 { return l.r.time.next() }

// Term returns the replica's current term.
func (l *Leader) Term() uint64 { return l.r.raftTerm }

// ElectedAt returns the monotonic time of the replica's latest election, before any other node knew of it.
func (l *Leader) ElectedAt() int64 { return l.r.leaderSince }

// IsFirst reports whether the partition cannot have had a leader before the current term.
func (l *Leader) IsFirst() bool { return l.r.raftTerm <= initialTerm+1 }

// IsLeading reports whether the replica is the leader.
func (l *Leader) IsLeading() bool { return l.r.leading }

// IsServing reports whether the replica is the leader and has applied all entries of earlier terms.
func (l *Leader) IsServing() bool { return l.r.isServing() }

// HasLease reports whether the lease proves that the applied state has every acknowledged write.
func (l *Leader) HasLease() bool { return l.r.lease.isValid() }

// IsLogApplied reports whether every entry in the log has been applied.
func (l *Leader) IsLogApplied() bool {
	return l.r.proposals.unsynced == 0 && l.r.applied == l.r.log.LastIndex()
}

// IsIdle reports whether every entry in the log has been applied and no proposed request is unfinished.
func (l *Leader) IsIdle() bool { return len(l.r.proposals.pending) == 0 && l.IsLogApplied() }

// Proposal identifies an entry that a hook proposed.
type Proposal struct{ term, sequence uint64 }

// Propose proposes an entry with one command, whose reply is discarded. now must come from NextBatchTime, and format is
// the batch format that the command needs. If Propose returns an error, the entry is not in the log.
func (l *Leader) Propose(now int64, format int, args [][]byte) (Proposal, error) {
	r := l.r
	payload := batch.AppendHeader(nil, r.id, r.proposals.sequence+1, now)
	batch.SetFormat(payload, max(format, r.proposals.format()))
	if err := r.replicate(batch.AppendCommand(payload, args)); err != nil {
		return Proposal{}, err
	}
	r.proposals.sequence++
	return Proposal{r.raftTerm, r.proposals.sequence}, nil
}

// NextProposal identifies the entry that the batch in Hook.Admit becomes, if it is proposed.
func (l *Leader) NextProposal() Proposal { return Proposal{l.r.raftTerm, l.r.proposals.sequence + 1} }

// InFlight reports whether p was proposed in the current term and has not been applied yet.
func (l *Leader) InFlight(p Proposal) bool {
	return p.term == l.r.raftTerm && l.r.proposals.lastApplied < p.sequence
}

// HasQueuedWrites reports whether any write is waiting to be proposed.
func (l *Leader) HasQueuedWrites() bool { return l.r.queue.hasWrites() }

// TakeQueued removes the matching writes from the queue and returns them in order. match must not call the Leader.
func (l *Leader) TakeQueued(match func(*Request) bool) (taken []*Request) {
	q := &l.r.queue
	q.Lock()
	defer q.Unlock()
	q.writes = slices.DeleteFunc(q.writes, func(req *Request) bool {
		matches := match(req)
		if matches {
			taken = append(taken, req)
		}
		return matches
	})
	return taken
}

// Requeue puts writes at the front of the queue. It takes ownership of the slice.
func (l *Leader) Requeue(writes []*Request) { l.r.queue.putBack(writes) }

// Finish reports the outcome of a request to the host.
func (l *Leader) Finish(req *Request, o Outcome) { l.r.host.Finish(req, o) }

// Fail finishes a request with an error reply.
func (l *Leader) Fail(req *Request, message string) {
	req.Call.Out.Reset()
	req.Call.Out.Error(message)
	l.Finish(req, Done)
}

// IsPolled reports whether a blocked stream read waits for a key.
func (l *Leader) IsPolled(key []byte) bool {
	polls := l.r.host.LongPolls()
	return polls != nil && polls.AwaitsStream(l.r.partition, key)
}

// Wake asks for another round, in which Prepare and Admit are called if the leader can propose.
func (l *Leader) Wake() { l.r.host.Wake(l.r) }

// lockWaitMargin is how long before its deadline a request that waits for a lock is failed, so that the reason reaches a forwarding
// node before that node gives up.
const lockWaitMargin = 150 * time.Millisecond

// lockWaitDeadline returns the monotonic time at which a request stops waiting for a lock. A request with little time still waits
// for three quarters of it. now is in Unix milliseconds.
func (r *Request) lockWaitDeadline(now int64) int64 {
	if r.Wait != nil {
		return r.Deadline
	}
	waited := time.Duration(now-max(r.ParkedAt, r.Call.FirstTried)) * time.Millisecond
	return r.Deadline - min(lockWaitMargin, max(0, waited)/3).Nanoseconds()
}

// ExpireLockWaits finishes and removes the requests that have run out of time while they waited for a lock.
func (l *Leader) ExpireLockWaits(parked *[]*Request, now int64) {
	var expired []*Request
	*parked = slices.DeleteFunc(*parked, func(req *Request) bool {
		late := req.lockWaitDeadline(l.Now()) <= now
		if late {
			expired = append(expired, req)
		}
		return late
	})
	l.failLockWaits(expired)
}

// expireRequeued is like ExpireLockWaits for writes that have waited for a lock and are back in the queue for another attempt.
func (l *Leader) expireRequeued(now int64) {
	if l.IsLeading() {
		l.failLockWaits(l.TakeQueued(func(req *Request) bool { return req.ParkedAt != 0 && req.lockWaitDeadline(l.Now()) <= now }))
	}
}

func (l *Leader) failLockWaits(expired []*Request) {
	for _, req := range expired {
		if req.Wait == nil && !req.MayHaveExecuted() && (req.ParkedAt != 0 || l.State().HasLocks()) {
			l.Fail(req, command.ErrLockTimeout)
		} else {
			l.Finish(req, NotExecuted)
		}
	}
}
