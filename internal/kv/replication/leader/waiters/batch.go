package waiters

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// This file adds blocked commands to the batch of the write that unblocks them.

// Admit implements replica.Hook. It returns the ready waiters followed by the queued calls.
func (s *Set) Admit(queued []*replica.Request) []*replica.Request {
	ready := slices.DeleteFunc(s.ready, func(w *waiter) bool { return w.state != waitReady })
	s.ready = nil
	if len(s.all) == 0 && !slices.ContainsFunc(queued, func(req *replica.Request) bool { return req.Wait != nil }) {
		s.behind = nil
		return queued
	}
	s.batch = s.batch[:0]
	slices.SortFunc(ready, compareWaiters) // one may have been woken while the attempt of an older one was still in flight
	for _, w := range ready {
		switch {
		case w.state != waitReady || !s.mayProceed(w, true):
		case s.isLocked(w, nil):
			s.block(w)
		default:
			s.appendWithWaiters(w.Request, w)
		}
	}
	s.admitBehind(true)
	for _, req := range queued {
		if req.Wait == nil {
			s.appendWithWaiters(req, nil)
		} else if w := s.register(req, len(s.batch) == 0); w != nil {
			s.appendWithWaiters(req, w)
		}
	}
	s.admitBehind(false)
	clear(s.batchLocks)
	s.batchLocks = s.batchLocks[:0]
	s.endBatch()
	return s.batch
}

// admitBehind appends the waiters whose turn has come. early is as for isBehind.
func (s *Set) admitBehind(early bool) {
	behind := s.behind
	s.behind = nil
	for _, w := range behind {
		switch {
		case w.state != waitBehind:
		case s.isBehind(w, early):
			s.putBehind(w)
		case !s.needsAttempt(w, len(s.batch) == 0):
		case s.isLocked(w, nil):
			s.block(w)
		default:
			s.appendWithWaiters(w.Request, w)
		}
	}
}

// Dropped implements replica.Hook. It schedules the batch's waiters for a retry.
func (s *Set) Dropped(batch []*replica.Request) []*replica.Request {
	return slices.DeleteFunc(batch, func(req *replica.Request) bool {
		w := s.find(req)
		if w != nil {
			s.markReady(w)
		}
		return w != nil
	})
}

// appendWithWaiters appends req, whose waiter is w or nil, to the batch, followed by the waiters that it may unblock.
// Waiters that those unblock in turn come last, as in Redis, so that they cannot overtake waiters on other keys.
func (s *Set) appendWithWaiters(req *replica.Request, w *waiter) {
	s.batch = append(s.batch, req)
	if req.Call.Spec.Step == command.StepLock {
		s.batchLocks = append(s.batchLocks, req)
	}
	signals := s.markProposed(nil, req, w)
	for i := 0; i < len(signals); i++ {
		signals = s.appendSignaled(req, signals, i, nil)
	}
}

// appendSignaled appends the waiters of signal i, which the write req has caused, and adds their signals. It stops at the waiter until.
func (s *Set) appendSignaled(req *replica.Request, signals []keySignal, i int, until *waiter) []keySignal {
	for _, next := range signals[i].queue.waiters {
		if next == until || signals[i].maxElements <= 0 || next.isWatch() || next.state == waitBehind || s.missesMove(next, signals[i]) {
			break // the remaining waiters get their turn once the write is applied
		}
		if next.state == waitBlocked && len(next.queues) > 1 && s.isBehind(next, false) {
			s.putBehind(next)
			break
		}
		if next.state != waitBlocked {
			continue
		}
		if s.isLocked(next, req) {
			s.recordUnserved(signals[i].queue.key)
			continue
		}
		// This key may stay empty. The waiter would then pop from another one, so the older waiters of those go first.
		for j := 0; j < len(signals) && len(next.queues) > 1; j++ {
			if q := signals[j].queue; q != signals[i].queue && slices.Contains(next.queues, q) {
				signals = s.appendSignaled(req, signals, j, next)
			}
		}
		if !s.cannotMove(next) {
			signals[i].maxElements--
		}
		s.batch = append(s.batch, next.Request)
		signals = s.markProposed(signals, next.Request, next)
	}
	return signals
}

// isLocked reports whether a lock prevents w from running now, or after a write unless that is nil. If so, w is retried after the
// next transaction step.
func (s *Set) isLocked(w *waiter, after *replica.Request) bool {
	locked := s.locks.Blocks(w.Request, after) || s.isLockedInBatch(w)
	s.lockSkipped = s.lockSkipped || locked
	return locked
}

// isLockedInBatch reports whether the batch so far locks one of w's keys.
func (s *Set) isLockedInBatch(w *waiter) bool {
	return slices.ContainsFunc(s.batchLocks, func(lock *replica.Request) bool {
		spec, args := lock.Call.Spec, lock.Call.Args
		return command.LocksPartition(spec, args) || w.Call.Spec.AnyKey(w.Call.Args, func(key []byte) bool {
			return spec.AnyKey(args, func(locked []byte) bool { return bytes.Equal(key, locked) })
		})
	})
}

// keySignal is a key's wait queue with the most elements that a write may add to the key.
type keySignal struct {
	queue       *waitQueue
	maxElements int
	movedAt     uint64 // triedAt of the blocked move that adds them, or 0 for another write
}

// markProposed records that req, whose waiter is w or nil, is being proposed, and appends a signal for each awaited key to
// which it may add elements.
func (x *index) markProposed(signals []keySignal, req *replica.Request, w *waiter) []keySignal {
	movedAt := uint64(0)
	if w != nil {
		x.clock++
		w.state, w.triedAt, movedAt = waitProposed, x.clock, x.clock
	}
	if len(x.all) == 0 {
		return signals
	}
	forEachPushedKey(req.Call, func(key []byte, maxElements int) {
		q := x.keys[string(key)]
		if q == nil {
			return
		}
		if w == nil { // for waiters, wakeSuccessors checks afterwards
			x.clock++
			q.signaledAt = x.clock
		}
		signals = append(signals, keySignal{q, maxElements, movedAt})
		if req.Call.Spec.Flags&(command.DenyOOM|command.Internal) == command.DenyOOM { // it may be XADD
			for _, g := range q.groups {
				signals = append(signals, keySignal{g, 1, movedAt})
			}
		}
	})
	return signals
}
