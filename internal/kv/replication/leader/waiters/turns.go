package waiters

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A client that is blocked on keys in several partitions cannot be served by one leader, so it has a watch in the queue of each key.
// When an element is available for a watch, the leader calls it: it replies, and the client's node takes its turn. The watch keeps its
// place in the queue until the client's pop replaces it, the node ends it, or maxTurn has passed. Younger waiters stay behind it.
//
// A client that has a turn waits only for the pops of older clients, and age is the same in all partitions. A transaction waits for no
// turn before it has committed.

// maxTurn bounds a turn, and a reservation.
const maxTurn = 500 * time.Millisecond

// mayProceed reports whether w may join the batch. If not, it has called or blocked a watch, or made a pop wait for its turn. early is
// as for isBehind.
func (s *Set) mayProceed(w *waiter, early bool) bool {
	switch {
	case w.isWatch():
		s.watch(w)
	case !s.isBehind(w, early):
		return true
	case w.Wait.Ticket != 0 && !w.hasTurn: // its client has a turn on another key, for which others wait
		s.finishEmpty(w)
	default:
		s.putBehind(w)
	}
	return false
}

// watch calls a watch, blocks it or lets it time out. None of that needs the log, because the client's node only learns when to try.
func (s *Set) watch(w *waiter) {
	w.state = waitBlocked
	q := w.queues[0]
	switch s.offer(q); {
	case w.state != waitBlocked:
	case !w.Wait.Waited && s.supply(q) == 0 && s.hasDataFor(w): // a key of the wrong type
		s.call(w, nil)
	case w.Wait.IsExpired(s.leader.Clock().Monotonic()):
		s.finishEmpty(w)
	default:
		s.block(w)
	}
}

// offer gives the elements of a key to its oldest waiters. It reports whether the key's reservation must wait for one of them.
func (s *Set) offer(q *waitQueue) (pending bool) {
	r, left := s.reserved[q.key], s.supply(q)
	busy, exclusive := false, false // an older waiter is being served; no younger one may be called
	for _, w := range q.waiters {
		takesTurnAlone := w.Wait.Transacts && r.isSerial()
		if w.state == waitBlocked {
			if left <= 0 || exclusive || busy && takesTurnAlone {
				break
			}
			switch {
			case !s.hasDataFor(w): // it waits for another type
				continue
			case w.isWatch():
				s.call(w, r)
			case !s.isLocked(w, nil):
				s.putBehind(w)
				s.leader.Wake()
			}
		}
		left, busy, exclusive = left-1, true, exclusive || takesTurnAlone
		pending = pending || r != nil && w.joinedAt <= r.openedAt
	}
	return pending
}

// supply returns how many of a queue's waiters could be served.
func (s *Set) supply(q *waitQueue) (n int) {
	if len(q.waiters) == 0 {
		return 0
	}
	w := q.waiters[0]
	if w.isGroupRead() {
		return s.groupSupply(w)
	}
	key, now := []byte(q.key), s.leader.Now()
	s.leader.State().View(func(st *store.Store) {
		switch it, ok := st.Head(key); {
		case !ok || it.Expired(now):
		case it.IsCold() && (it.Kind == store.List || it.Kind == store.SortedSet):
			n = 1 // at least; the first pop brings it into memory
		case it.Kind == store.List:
			list := keyspace.OpenList(st, key, it)
			n = list.Len()
		case it.Kind == store.SortedSet:
			set := keyspace.OpenSortedSet(st, key, it)
			n = set.Len()
		}
	})
	return n
}

// call answers a watch and begins its turn. r is the reservation of its key, or nil.
func (s *Set) call(w *waiter, r *reservation) {
	req, reply := w.Request, command.Called
	if r != nil {
		r.countCall(w)
		if r.byPush {
			reply = command.CalledByPush
		}
	}
	until := s.leader.Clock().Monotonic() + maxTurn.Nanoseconds()
	w.state, s.nextTimeout = waitCalled, min(s.nextTimeout, until)
	w.Request = &replica.Request{ // req goes back to the host
		Call: &command.Call{Spec: req.Call.Spec, Args: req.Call.Args}, Origin: req.Origin,
		Wait: &replica.Wait{ID: req.Wait.ID, Start: req.Wait.Start, Until: until, Ticket: req.Wait.Ticket, Transacts: req.Wait.Transacts},
	}
	req.Call.Out.Buf = append(req.Call.Out.Buf[:0], reply...)
	s.leader.Finish(req, replica.Done)
}

// replaceWatches lets a new pop take the place of its client's watches.
func (s *Set) replaceWatches(w *waiter) {
	if w.Wait.Ticket == 0 || w.isWatch() || len(w.queues) != 1 {
		return
	}
	q := w.queues[0]
	for { // the watches are next to it in the queue
		i := slices.Index(q.waiters, w) - 1
		if i < 0 || !q.waiters[i].isWatch() || q.waiters[i].Wait.Ticket != w.Wait.Ticket {
			return
		}
		watch := q.waiters[i]
		if w.joinedAt = min(w.joinedAt, watch.joinedAt); watch.state == waitCalled {
			w.hasTurn = true
			s.remove(watch)
		} else {
			s.finishEmpty(watch)
		}
	}
}

// isBehind reports whether an attempt of w could take an element from an older waiter. early is true if the attempt would precede the
// writes of the batch that is being built.
func (s *Set) isBehind(w *waiter, early bool) bool {
	if s.watches == 0 && len(s.behind) == 0 && len(s.open) == 0 {
		return false
	}
	for _, q := range w.queues {
		if w.hasTurn && q.hasTransactionBefore(w) {
			continue // the transaction's turn may last until w's client has been served
		}
		r, transactions := s.reserved[q.key], 0
		for _, older := range q.waiters {
			if older == w {
				break
			}
			switch {
			case older.Call.Spec.Awaits != w.Call.Spec.Awaits:
			case older.state == waitCalled && older.Wait.Transacts && !r.isSerial():
				transactions++
			case older.state == waitCalled, older.state == waitBehind:
				return true
			case older.isWatch() && r != nil && (!early || !r.isOpening):
				return true
			case r.holdsChain() && w.joinedAt > r.openedAt && (older.state == waitProposed || older.state == waitReady):
				return true
			}
		}
		// Transactions that run together take their elements in any order, so they only need enough to be left.
		if transactions > 0 && w.Wait.Ticket == 0 && s.supply(q) <= transactions {
			return true
		}
	}
	return false
}

// hasTransactionBefore reports whether a client that is older than w takes its turn with a transaction.
func (q *waitQueue) hasTransactionBefore(w *waiter) bool {
	return slices.ContainsFunc(q.waiters[:slices.Index(q.waiters, w)], func(older *waiter) bool {
		return older.state == waitCalled && older.Wait.Transacts
	})
}

// putBehind makes w wait until isBehind is false, which each batch checks.
func (s *Set) putBehind(w *waiter) {
	w.state, s.behind = waitBehind, insert(remove(s.behind, w), w)
}
