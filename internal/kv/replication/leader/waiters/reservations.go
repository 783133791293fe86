package waiters

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Turns take place after the write that causes them has been applied (see turns.go). To make the two look like one step, the write
// reserves its keys until the clients that were already waiting have been served. Meanwhile:
//
//   - Other reads and writes of the keys wait, and so does the rest of the write's pipeline. The steps of transactions do not.
//   - The write's reply is withheld. A client that moves its element ends its turn only after its own reply, so the first write is
//     acknowledged when a whole chain of moves has completed. A reservation thus waits only for later ones, never in a cycle.
//
// Reservations only delay commands. They are not replicated, and end when the leader changes.

const (
	// maxSerial is the number of pipelined writes, or of transactions, that take turns one at a time. More would be too slow, so they
	// share a reservation.
	maxSerial = 8
	// maxDelay is the time after which a delayed write no longer waits for further reservations.
	maxDelay = 250 * time.Millisecond
	// replyMargin is how long before its deadline a withheld reply is sent.
	replyMargin = 300 * time.Millisecond
)

// reservations holds the reservations of a partition.
type reservations struct {
	open     []*reservation
	reserved map[string]*reservation           // by key
	bySource map[replica.Source]*reservation   // the latest one of each source
	byWrite  map[*replica.Request]*reservation // of the writes whose replies wait for it
	// isCrowded is set if more than maxSerial writes of the current batch have had to wait.
	isCrowded bool
}

// reservation holds keys for the clients that one write, or several concurrent ones, may wake.
type reservation struct {
	keys      []string
	sources   []replica.Source
	writes    []*replica.Request // whose replies it withholds
	replies   []*replica.Request // those that have been applied
	isOpening bool               // its batch is being built
	entry     replica.Proposal   // of the latest write
	openedAt  uint64             // index.clock; it does not wait for the waiters that joined later
	until     int64              // monotonic
	byPush    bool               // each write has only one key
	isShared  bool               // by several writes
	hasChain  bool               // see chains.go
	calls     int
	// steps is the number of transaction steps that have changed the keys, less those that the called clients account for.
	steps int
}

// isSerial reports whether the transactions of called clients must run one at a time. r may be nil.
func (r *reservation) isSerial() bool { return r != nil && !r.isShared && r.calls <= maxSerial }

func (r *reservation) hasKey(key []byte) bool { return slices.Contains(r.keys, string(key)) }

func (r *reservation) countCall(w *waiter) {
	if r.calls++; w.Wait.Transacts {
		r.steps--
	}
}

// mayReserve reports whether a write could make a reservation or meet one.
func (s *Set) mayReserve() bool { return s.watches > 0 || s.links > 0 || len(s.open) > 0 }

// BeginBatch implements lockqueue.Waiters.
func (s *Set) BeginBatch(batch []*replica.Request) bool {
	if !s.mayReserve() {
		return false
	}
	delayed := 0
	for _, req := range batch {
		if req.ParkedAt != 0 {
			delayed++
		}
	}
	s.isCrowded = delayed > maxSerial
	return true
}

// IsAwaited implements lockqueue.Waiters.
func (s *Set) IsAwaited(key []byte) bool { return s.keys[string(key)] != nil || s.leader.IsPolled(key) }

// Delays implements lockqueue.Waiters. If the write may proceed, it makes the write's reservation.
func (s *Set) Delays(req *replica.Request) bool {
	if !s.mayReserve() {
		return false
	}
	isStep := req.Call.Spec.Step != command.NoStep
	if !isStep && req.Wait == nil && len(s.open) > 0 && s.conflicts(req) {
		return true
	}
	if !isStep || req.Call.Spec.Step == command.StepDecide || req.Call.StepHasCommands() {
		s.reserve(req, isStep)
	}
	return false
}

// conflicts reports whether a write must wait for a reservation. Concurrent pushes share one, so that more clients get more done.
func (s *Set) conflicts(req *replica.Request) bool {
	if req.ParkedAt != 0 && s.leader.Now()-req.ParkedAt > maxDelay.Milliseconds() {
		return false
	}
	if r := s.bySource[req.Source()]; r != nil && req.Call.Ordered && (!r.isOpening || !s.isCrowded) {
		return true
	}
	shares := isPush(req.Call) || s.isCrowded && (req.Call.Spec.Flags&command.DenyOOM != 0 || req.Call.Spec.MayAccessUndeclared)
	return req.Call.Spec.AnyKey(req.Call.Args, func(key []byte) bool {
		r := s.reserved[string(key)]
		return r != nil && (!r.isOpening || !shares)
	})
}

// isPush reports whether a write only adds to a single key.
func isPush(c *command.Call) bool {
	spec := c.Spec
	return spec.Flags&(command.DenyOOM|command.Internal) == command.DenyOOM && !spec.MayAccessUndeclared &&
		len(spec.KeySpecs) == 1 && spec.FirstKey == 1 && spec.LastKey == 1
}

// reserve reserves the keys through which a write may reach a watch, or a waiter that its batch may not serve.
func (s *Set) reserve(req *replica.Request, isStep bool) {
	var r *reservation
	var keys []string
	var pushed []*waitQueue
	elements := 0
	forEachPushedKey(req.Call, func(key []byte, maxElements int) {
		switch earlier := s.reserved[string(key)]; {
		case earlier == nil:
			q := s.keys[string(key)]
			if s.watches > 0 {
				keys = s.appendWatched(keys, q)
			}
			if q != nil && s.links > 0 && !slices.Contains(pushed, q) {
				pushed, elements = append(pushed, q), elements+maxElements
			}
		case isStep: // it must not wait for an earlier reservation, which may be waiting for its transaction
			earlier.entry, earlier.byPush = s.leader.NextProposal(), false
			earlier.steps++
		case req.Wait == nil:
			r, earlier.isShared = earlier, true
		}
	})
	chain := s.chainKeys(pushed, elements)
	keys = append(keys, chain...)
	if r == nil && len(keys) == 0 {
		return
	}
	if r == nil {
		r = s.openReservation()
		r.isOpening, r.byPush = true, true
	}
	r.entry, r.byPush = s.leader.NextProposal(), r.byPush && isPush(req.Call) && len(keys) <= 1
	r.hasChain = r.hasChain || chain != nil
	s.addKeys(r, keys)
	// A client that was called earlier may be waiting for this write's transaction.
	if !isStep || !slices.ContainsFunc(keys, func(key string) bool { return s.keys[key].hasWatch(waitCalled) }) {
		req.Reserves, s.byWrite[req], r.writes = true, r, append(r.writes, req)
	}
	if source := req.Source(); !isStep && req.Wait == nil && s.bySource[source] != r {
		s.bySource[source], r.sources = r, append(r.sources, source)
	}
}

// appendWatched appends the key of q, which may be nil, if new elements may wake a watch on it or on the destination of a blocked move.
// It appends those destinations too.
func (s *Set) appendWatched(keys []string, q *waitQueue) []string {
	if q == nil || q.moves == 0 && !q.hasWatch(waitBlocked) {
		return keys
	}
	reached, _ := s.followMoves([]*waitQueue{q})
	if slices.ContainsFunc(reached, func(q *waitQueue) bool { return q.hasWatch(waitBlocked) }) {
		for _, q := range reached {
			keys = append(keys, q.key)
		}
	}
	return keys
}

// hasWatch reports whether the key has a watch in the given state.
func (q *waitQueue) hasWatch(state waitState) bool {
	return q.watches > 0 && slices.ContainsFunc(q.waiters, func(w *waiter) bool { return w.state == state && w.isWatch() }) ||
		slices.ContainsFunc(q.groups, func(g *waitQueue) bool { return g.hasWatch(state) })
}

// reserveSignaled reserves a key that the write being applied has changed, if its batch lacks a client that waits for the key. That
// happens if a script has not declared the key.
func (s *Set) reserveSignaled(key []byte) {
	q := s.keys[string(key)]
	if s.reserved[q.key] != nil || !q.hasBlocked() {
		return
	}
	r := s.openReservation()
	reached, _ := s.followMoves([]*waitQueue{q})
	for _, q := range reached {
		keys := []string{q.key}
		for _, w := range q.waiters[:min(len(q.waiters), maxWakeups)] {
			if w.isMove() {
				keys = append(keys, string(w.destination()))
			}
		}
		s.addKeys(r, keys)
	}
}

func (q *waitQueue) hasBlocked() bool {
	return slices.ContainsFunc(q.waiters, func(w *waiter) bool { return w.state == waitBlocked }) ||
		slices.ContainsFunc(q.groups, (*waitQueue).hasBlocked)
}

func (s *Set) openReservation() *reservation {
	if s.reserved == nil {
		s.reserved, s.bySource = map[string]*reservation{}, map[replica.Source]*reservation{}
		s.byWrite = map[*replica.Request]*reservation{}
	}
	r := &reservation{openedAt: s.clock, until: s.leader.Clock().Monotonic() + maxTurn.Nanoseconds()}
	s.open = append(s.open, r)
	return r
}

func (s *Set) addKeys(r *reservation, keys []string) {
	for _, key := range keys {
		if s.reserved[key] == nil {
			s.reserved[key], r.keys = r, append(r.keys, key)
			s.leader.DelayReads(key)
		}
	}
}

// reply passes an outcome to the host, or withholds it for the reservation that the write has made.
func (s *Set) reply(req *replica.Request, o replica.Outcome) {
	if req.Reserves && o == replica.Done {
		if r := s.byWrite[req]; r != nil {
			r.replies = append(r.replies, req)
			return
		}
	}
	s.leader.Finish(req, o)
}

// endBatch is called when a batch is complete.
func (s *Set) endBatch() {
	s.offerTouched()
	for _, r := range s.open {
		r.isOpening = false
	}
}

func (s *Set) offerTouched() {
	for i, q := range s.touched {
		q.isTouched, s.touched[i] = false, nil
		s.offer(q)
	}
	s.touched = s.touched[:0]
}

// advanceAndWake is like advance, and asks for a batch if a waiter's turn may have come.
func (s *Set) advanceAndWake() {
	if s.advance(); len(s.behind) > 0 {
		s.leader.Wake()
	}
}

// advance begins the turns that are due, and ends the reservations that have served their clients or have lapsed.
func (s *Set) advance() {
	if s.offerTouched(); len(s.open) == 0 {
		return
	}
	now := s.leader.Clock().Monotonic()
	s.open = slices.DeleteFunc(s.open, func(r *reservation) bool {
		if !s.offerReserved(r) || now >= r.until || r.steps > maxSerial {
			s.endReservation(r)
			return true
		}
		r.replies = slices.DeleteFunc(r.replies, func(req *replica.Request) bool {
			isStep := req.Call.Spec.Step != command.NoStep
			if isStep {
				req.Call.MarkReservedKey(slices.IndexFunc(req.Call.StepKeys(), r.hasKey))
			} else if now < req.Deadline-replyMargin.Nanoseconds() {
				return false
			}
			s.leader.Finish(req, replica.Done)
			return true
		})
		return false
	})
}

// offerReserved offers the elements of all reserved keys, and reports whether the reservation is still needed.
func (s *Set) offerReserved(r *reservation) bool {
	pending := s.leader.InFlight(r.entry) && !s.leader.IsIdle() // the batch may not have been proposed
	for _, key := range r.keys {
		if q := s.keys[key]; q != nil {
			pending = s.offer(q) || pending
			for _, g := range q.groups {
				pending = s.offer(g) || pending
			}
		}
	}
	return pending
}

// endReservation lets everything proceed that waited for r. The caller must remove it from s.open.
func (s *Set) endReservation(r *reservation) {
	for _, key := range r.keys {
		delete(s.reserved, key)
		s.leader.ResumeReads(key)
		if q := s.keys[key]; q != nil {
			s.serveGroups(q) // for the clients that joined later
		}
	}
	for _, source := range r.sources {
		if s.bySource[source] == r {
			delete(s.bySource, source)
		}
	}
	for _, req := range r.writes {
		if s.byWrite[req] == r {
			delete(s.byWrite, req)
		}
	}
	s.locks.RetryDelayed()
	for _, req := range r.replies {
		s.leader.Finish(req, replica.Done)
	}
	s.leader.Wake()
}
