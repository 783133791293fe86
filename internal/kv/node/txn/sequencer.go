package txn

import (
	"slices"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

const (
	// maxEpochBytes is the size at which an epoch is full.
	maxEpochBytes = 256 << 10
	// maxOverlap is the number of epochs that run at once. A third would save a quarter of a round, and make them all smaller.
	maxOverlap = 2
	// A call commits only if it has a commitShare-th of its timeout left, so that its outcome is known in time.
	commitShare = 9
)

// submission is a SubmitRequest at the sequencer. All its calls join the same epoch.
type submission struct {
	epochKind
	sender           cluster.NodeID
	id               uint64
	calls            []twophase.SharedCall
	bytes            int
	earliest, latest stall.Deadline
	reply            func(*twophase.Receipt) // nil stands for an unknown outcome

	// These fields are guarded by sequencer.mu.
	number      uint32        // see keyUsers
	after       []*submission // the earlier ones that have one of its keys
	epoch       *epoch        // nil while it is queued
	isStalled   bool          // it is queued for a partition that does not respond
	isBlocked   bool          // it is queued until an epoch with one of its keys has ended
	isUnwanted  bool          // the client of one of its calls has left, or its sender is lost
	isWithdrawn bool          // it has been answered, and must not commit
	isDone      bool
}

// sequencer forms epochs from the calls that all nodes submit to it. It decides only which calls share one, and when that begins. Epochs
// take ordinary locks, so nothing depends on there being a single sequencer, or on its choices being right.
//
// The submissions that arrive while an epoch takes its locks form the next one, which overlaps with the earlier ones. A submission that has
// a key in common with one of those waits until that is done, and so do later ones with its keys. It is safe for concurrent use.
type sequencer struct {
	svc  *Service
	pace pace

	mu          sync.Mutex
	queue       []*submission
	queuedBytes int
	running     []*epoch
	users       keyUsers
}

// HandleSubmission is the peer.Handler for SubmitRequest.
func (s *Service) HandleSubmission(from cluster.NodeID, req *transport.ForwardRequest) (valid bool) {
	id := req.ID
	return s.router.Map() != nil && s.sequencer.add(from, req, func(r *twophase.Receipt) {
		if r == nil {
			s.peers.SendReply(from, &transport.ForwardReply{ID: id, Status: transport.ForwardUnknown})
		} else {
			s.peers.SendReply(from, &transport.ForwardReply{ID: id, Status: transport.ForwardOK, Reply: r.Encode()})
		}
	})
}

// add queues a submission, and reports whether it is well formed.
func (q *sequencer) add(sender cluster.NodeID, req *transport.ForwardRequest, reply func(*twophase.Receipt)) bool {
	header, calls, ok := parseSubmission(req)
	if !ok {
		return false
	}
	now, stalls := q.svc.rt.Clock.Monotonic(), q.svc.stalls
	s := &submission{epochKind: header.epochKind, sender: sender, id: req.ID, calls: calls, bytes: batch.CommandSize(req.Args), reply: reply}
	s.earliest = stalls.Deadline(stall.AnyPartition, now+header.earliest.Nanoseconds())
	s.latest = stalls.Deadline(stall.AnyPartition, now+header.latest.Nanoseconds())
	q.update(func() {
		q.users.add(s)
		q.queue, q.queuedBytes = append(q.queue, s), q.queuedBytes+s.bytes
	})
	return true
}

// update calls change with the lock held, and then begins the epochs that are due.
func (q *sequencer) update(change func()) {
	s, now := q.svc, q.svc.rt.Clock.Monotonic()
	var begun []*epoch
	q.mu.Lock()
	change()
	late := q.takeLate(now)
	for e := q.next(now); e != nil; e = q.next(now) {
		begun = append(begun, e)
	}
	q.mu.Unlock()
	for _, e := range begun {
		s.idle.runInline(s.rt, e.run)
	}
	for _, sub := range late {
		sub.reply(twophase.Skipped(len(sub.calls)))
	}
}

// takeLate returns the submissions that are unwanted, or whose oldest call may not have the time to commit, while it is still certain that
// they have no effect.
func (q *sequencer) takeLate(now int64) (late []*submission) {
	rt := q.svc.rt
	withdraw := func(s *submission) {
		if !s.isWithdrawn && (s.isUnwanted || s.earliest.At()-now < rt.CallTimeout.Nanoseconds()/commitShare || rt.IsStopping()) {
			late, s.isWithdrawn = append(late, s), true
		}
	}
	for _, e := range q.running {
		for i := 0; i < len(e.submissions) && e.isLocking; i++ {
			withdraw(e.submissions[i])
		}
	}
	q.queue = slices.DeleteFunc(q.queue, func(s *submission) bool {
		if withdraw(s); s.isWithdrawn {
			q.queuedBytes -= s.bytes
			q.users.remove(s)
		}
		return s.isWithdrawn
	})
	return late
}

// next returns a new epoch, or nil if none is due.
func (q *sequencer) next(now int64) *epoch {
	isBusy := q.isBusy(now)
	if len(q.queue) == 0 || isBusy && q.queuedBytes < maxEpochBytes {
		return nil
	}
	e := &epoch{pace: &q.pace, stalledPartitions: q.stalledPartitions(now), isLocking: true}
	for _, s := range q.queue {
		s.isStalled = e.stalledPartitions != nil && !slices.ContainsFunc(s.calls, e.avoidsStalls)
		s.isBlocked = !s.isStalled && s.mustWait(e, now)
		if e.bytes < maxEpochBytes && !s.isStalled && !s.isBlocked && (e.bytes == 0 || s.epochKind == e.epochKind) {
			s.epoch, e.epochKind, e.submissions, e.bytes = e, s.epochKind, append(e.submissions, s), e.bytes+s.bytes
		}
	}
	if e.bytes == 0 || isBusy && e.bytes < maxEpochBytes {
		for _, s := range e.submissions {
			s.epoch = nil
		}
		return nil
	}
	e.svc, e.clients = q.svc, e
	e.stepBeganAt.Store(now)
	q.queue = slices.DeleteFunc(q.queue, func(s *submission) bool { return s.epoch == e })
	q.running, q.queuedBytes = append(q.running, e), q.queuedBytes-e.bytes
	return e
}

// isBusy reports whether the next epoch can wait for more calls, unless it is full.
func (q *sequencer) isBusy(now int64) bool {
	active := 0
	for _, e := range q.running {
		if !e.waits() && !e.isStalled(now) {
			if active++; e.isLocking || active == maxOverlap {
				return true
			}
		}
	}
	return false
}

// mustWait reports whether a running epoch keeps it out of a new one, directly or through an earlier submission. It overtakes one that is
// merely of another kind, or else calls of alternating kinds on the same keys would each need an epoch.
func (s *submission) mustWait(e *epoch, now int64) bool {
	s.after = slices.DeleteFunc(s.after, func(earlier *submission) bool { return earlier.isDone })
	return slices.ContainsFunc(s.after, func(earlier *submission) bool {
		if earlier.epoch == nil {
			return earlier.isBlocked
		}
		return earlier.epoch != e && !earlier.epoch.isStalled(now)
	})
}

// stalledPartitions returns the partitions that have long owed an answer to a request that waits for no lock.
func (q *sequencer) stalledPartitions(now int64) (partitions []uint32) {
	for _, e := range q.running {
		if e.isLocking && !e.waits() && e.isStalled(now) {
			partitions = append(partitions, e.unanswered()...)
		}
	}
	return partitions
}

// endLocking lets the next epoch begin. The submissions of e that have not been withdrawn when it returns never will be.
func (q *sequencer) endLocking(e *epoch) {
	q.update(func() {}) // withdraws the late ones
	q.update(func() { e.isLocking = false })
}

// end lets the submissions proceed that wait for the keys of an epoch.
func (q *sequencer) end(e *epoch) {
	q.update(func() {
		q.running = slices.DeleteFunc(q.running, func(other *epoch) bool { return other == e })
		for _, s := range e.submissions {
			q.users.remove(s)
		}
	})
}
