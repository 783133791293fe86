package waiters

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/streams"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Locks is the lock queue. A waiter joins a batch after the lock queue has checked that batch, so it must be checked
// separately. A waiter that Locks blocks is retried after the next step of a transaction.
type Locks interface {
	// Blocks reports whether a transaction's lock prevents req from running now. after, unless it is nil, is the write that req
	// would follow in its batch.
	Blocks(req, after *replica.Request) bool
	// RetryDelayed returns the writes that Set.Delays has held back to the replica's queue.
	RetryDelayed()
}

// Layout is the guard against commands for another database layout.
type Layout interface {
	// Reject fails req if it is for another layout, and reports whether it did.
	Reject(req *replica.Request) bool
}

// Replies is the cache of recent replies, including those that earlier leaders computed.
type Replies interface {
	// Reply returns the reply of the request with the given ID, or nothing if the cache does not have it.
	Reply(id uint64) []byte
}

// Set holds the blocking commands of a partition. It is a replica.Hook.
type Set struct {
	leader    *replica.Leader
	locks     Locks
	layout    Layout
	replies   Replies
	signalKey func(key []byte) // signal as a function value, so that it is allocated only once

	served      servedWaiters      // kept by every replica
	batch       []*replica.Request // buffer for Admit
	batchLocks  []*replica.Request // the lock requests in batch
	lockSkipped bool               // a waiter was passed over because of a lock
	leadership
}

// leadership is the part of a Set that is dropped when the waiters are released.
type leadership struct {
	index
	reservations
	ready       []*waiter // to retry; some may have changed state since
	behind      []*waiter // with waitBehind, in priority order; likewise
	nextTimeout int64     // no waiter times out before this monotonic time
	// signaled are keys, possibly undeclared, to which scripts have added elements.
	signaled [][]byte
	// unserved are the pushes in flight that a waiter could not follow because of a lock, oldest first.
	unserved []unservedPush
	grace    gracePeriod
}

// New returns the empty set of a replica.
func New(l *replica.Leader, locks Locks, layout Layout, replies Replies) *Set {
	s := &Set{leader: l, locks: locks, layout: layout, replies: replies}
	s.signalKey = s.signal
	return s
}

// Prepare implements replica.Hook.
func (s *Set) Prepare() {
	if len(s.all) > 0 {
		s.expire(s.leader.Clock().Monotonic())
		s.advance()
	}
}

// Tick implements replica.Hook.
func (s *Set) Tick(now int64) {
	s.endGracePeriod()
	s.expire(now)
	s.serveClaims()
	s.advanceAndWake()
}

// Notify implements replica.Hook.
func (s *Set) Notify(e replica.Event) {
	switch e {
	case replica.Elected:
		s.beginGracePeriod()
	case replica.SteppedDown, replica.SlotsChanged:
		s.release()
	case replica.StateLoaded:
		s.served = servedWaiters{completeAt: s.leader.Clock().Monotonic()} // it would keep the old state in memory
	}
}

// Finish implements replica.Waiters.
func (s *Set) Finish(req *replica.Request, o replica.Outcome) {
	if req.Wait == nil {
		s.reply(req, o)
		return
	}
	w := s.find(req)
	registered := w != nil
	if !registered {
		w = newWaiter(req)
	}
	if o == replica.Done && s.foundNothing(w) {
		switch {
		case req.Wait.IsExpired(s.leader.Clock().Monotonic()):
			req.Call.Out.Reset()
			req.Call.Out.NullArray()
		case !registered: // no longer the leader
			o = replica.NotExecuted
		case s.grace.active:
			w.state = waitReady
			return
		case w.wasSignaled():
			s.wake(w)
			return
		default:
			s.block(w)
			return
		}
	}
	s.remove(w)
	if registered && o == replica.Done {
		s.wakeSuccessors(w)
	}
	s.reply(req, o)
}

// End implements replica.Waiters.
func (s *Set) End(id uint64) {
	if w := s.byID[id]; w != nil {
		w.Wait.End()
		s.nextTimeout = 0 // handled at the end of the round
	}
}

// Return implements replica.Waiters.
func (s *Set) Return(match func(*replica.Request) bool) {
	for _, w := range slices.Clone(s.all) {
		switch {
		case w.state == waitProposed || !match(w.Request):
		case w.state == waitCalled:
			s.remove(w)
		default:
			s.Finish(w.Request, replica.NotExecuted)
		}
	}
	s.advanceAndWake()
}

// release returns all waiters to the host after a loss of leadership or a split. Those already proposed finish when
// their proposal is resolved.
func (s *Set) release() {
	for _, r := range s.open {
		s.endReservation(r)
	}
	all := s.all
	s.leadership = leadership{}
	for _, w := range all {
		if w.state != waitProposed && w.state != waitCalled {
			s.leader.Finish(w.Request, replica.NotExecuted)
		}
	}
}

// register adds a blocking command, and returns its waiter if it must be proposed. first is true if nothing precedes it
// in the batch.
func (s *Set) register(req *replica.Request, first bool) *waiter {
	if before := s.byID[req.Wait.ID]; before != nil && before.state == waitCalled {
		s.remove(before) // its node has not received the call
	} else if before != nil {
		// The node has resent the command after a broken connection. Reply to the latest request.
		before.Origin, before.Deadline, before.Wait.Until, before.reported = req.Origin, req.Deadline, req.Wait.Until, false
		if before.state == waitBlocked {
			s.block(before)
		}
		return nil
	}
	w := newWaiter(req)
	if req.Wait.Lost {
		if reply := s.replies.Reply(req.Wait.ID); len(reply) > 0 { // an earlier leader served it
			req.Call.Out.Buf = append(req.Call.Out.Buf[:0], reply...)
			s.leader.Finish(req, replica.Done)
			return nil
		}
		if !s.knownUnserved(w) {
			s.leader.Fail(req, command.UnknownResult+" a node failed and may have popped an element for this command: check for a "+
				"missing element, then retry")
			return nil
		}
	}
	if s.layout.Reject(req) {
		return nil
	}
	s.add(w)
	if s.replaceWatches(w); s.mayOvertake(w) || !s.mayProceed(w, false) || !s.needsAttempt(w, first) {
		return nil
	}
	return w
}

// needsAttempt reports whether a new waiter must be proposed. If not, it blocks or times out the waiter.
func (s *Set) needsAttempt(w *waiter, first bool) bool {
	if w.isGroupRead() && !w.Wait.Waited && !w.isWatch() {
		return true // the group must record the consumer
	}
	// An in-flight write that precedes the command may add elements.
	if !first || !s.leader.IsIdle() || s.hasDataFor(w) {
		return true
	}
	if !w.Wait.IsExpired(s.leader.Clock().Monotonic()) {
		s.block(w)
		return false
	}
	return !s.timeOutLocally(w)
}

// knownUnserved reports whether it is certain that no earlier leader popped an element for w.
func (s *Set) knownUnserved(w *waiter) bool {
	if w.isWatch() {
		return true // it never pops
	}
	st := s.leader.State()
	s.served.track(st, st.Revision(), s.leader.Clock())
	if s.served.has(w.Wait.ID) {
		return false
	}
	// The age was measured after the election if it is for this term, so the subtraction errs toward the past.
	if a := &w.Wait.Attempts; a.Term == s.leader.Term() && s.served.completeAt < s.leader.ElectedAt()-a.Age {
		return true
	}
	return w.Wait.Since >= s.served.completeSince || !s.anyKeySetSince(w, w.Wait.Since)
}

// anyKeySetSince reports whether one of w's keys may have been set after a revision.
func (s *Set) anyKeySetSince(w *waiter, revision uint64) (set bool) {
	s.leader.State().View(func(st *store.Store) {
		set = slices.ContainsFunc(w.keys, func(key []byte) bool { return st.SetSince(key, revision) })
	})
	return set
}

// hasDataFor reports whether w would return a result. Before w has blocked, that includes the error for a key of the
// wrong type.
func (s *Set) hasDataFor(w *waiter) (found bool) {
	if w.isGroupRead() {
		return s.groupSupply(w) > 0
	}
	now := s.leader.Now()
	s.leader.State().View(func(st *store.Store) {
		found = slices.ContainsFunc(w.keys, func(key []byte) bool {
			it, ok := st.Head(key)
			return ok && !it.Expired(now) && (it.Kind == w.Call.Spec.Awaits || !w.Wait.Waited)
		})
	})
	return found
}

// groupSupply estimates how many group reads like w would return a result or an error.
func (s *Set) groupSupply(w *waiter) (reads int) {
	now := s.leader.Now()
	if s.leader.State().Peek(func(st *store.Store) { reads = streams.Available(&command.Context{Store: st, Now: now}, w.Call.Args) }) > 0 {
		return 1 // the stream is cold, so only the read itself can tell
	}
	return reads
}

// foundNothing reports whether an executed blocking command had no result. A key that changed type while the command
// was blocked counts as missing.
func (s *Set) foundNothing(w *waiter) bool {
	out := &w.Call.Out
	return out.IsNull() || w.Wait.Waited && string(out.Buf) == "-"+command.ErrWrongType+"\r\n" && !s.hasDataFor(w) && !s.cannotMove(w)
}

// block marks w as blocked and notifies the host once.
func (s *Set) block(w *waiter) {
	s.touchQueues(w)
	w.state = waitBlocked
	s.nextTimeout = min(s.nextTimeout, w.Wait.Until)
	if w.reported {
		return
	}
	w.reported = true
	w.Wait.Since, w.Wait.Waited, w.Wait.Lost = s.leader.State().Revision(), true, false
	s.leader.Finish(w.Request, replica.Waiting)
}

// expire finishes the waiters that have timed out.
func (s *Set) expire(now int64) {
	if len(s.all) == 0 || now < s.nextTimeout {
		return
	}
	s.nextTimeout = math.MaxInt64
	for _, w := range slices.Clone(s.all) {
		switch {
		case w.state != waitBlocked && w.state != waitCalled: // its pending attempt decides
		case !w.Wait.IsExpired(now):
			s.nextTimeout = min(s.nextTimeout, w.Wait.Until)
		case w.state == waitCalled:
			s.remove(w)
		case !s.timeOutLocally(w):
			s.wake(w)
		}
	}
}

// timeOutLocally sends the null reply to an expired waiter. It returns false if there is data or no valid lease, in
// which case the command must go through the log.
func (s *Set) timeOutLocally(w *waiter) bool {
	if !s.leader.HasLease() || s.hasDataFor(w) {
		return false
	}
	s.finishEmpty(w)
	return true
}

// finishEmpty removes w and sends it the null reply.
func (s *Set) finishEmpty(w *waiter) {
	s.remove(w)
	w.Call.Out.Reset()
	w.Call.Out.NullArray()
	s.leader.Finish(w.Request, replica.Done)
}
