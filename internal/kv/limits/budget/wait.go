package budget

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// ErrClosed is the result of a Wait on a closed account.
var ErrClosed = errors.New("the client has disconnected")

// Refusal is the error for a denied reservation. Its text is meant for clients.
type Refusal struct {
	Need, Capacity int64
}

// Temporary reports whether the request can succeed after other clients release their memory.
func (r *Refusal) Temporary() bool { return r.Need <= r.Capacity }

// Error implements error.
func (r *Refusal) Error() string {
	need, capacity := (r.Need+1<<20-1)>>20, r.Capacity>>20
	if r.Temporary() {
		return fmt.Sprintf("the request needs %d MiB of memory, and other clients are using this node's budget of %d MiB: "+
			"try again later, or use smaller requests and replies", need, capacity)
	}
	return fmt.Sprintf("the request needs %d MiB of memory, and this node's budget for requests and replies is %d MiB: "+
		"use smaller requests and replies, or give the node more memory", need, capacity)
}

// Refuse counts and returns a refusal of a request for need bytes.
func (b *Budget) Refuse(need int64) *Refusal {
	b.CountRefusal()
	return &Refusal{Need: need, Capacity: b.Capacity()}
}

// waiter is a reservation that waits for memory.
type waiter struct {
	account *Account
	n       int64
	done    func(error)
	timer   *time.Timer
	expired bool // guarded by Budget.mu
	err     error
}

// Wait reserves n more bytes as soon as they are available, and then calls done with nil. It calls done with a *Refusal
// if they can never fit or are not available within MaxWait. done runs once, on any goroutine, possibly before Wait
// returns, and must not block.
func (a *Account) Wait(n int64, done func(error)) {
	b := a.budget
	if a.TryReserve(n) {
		done(nil)
		return
	}
	w := &waiter{account: a, n: n, done: done}
	b.mu.Lock()
	w.timer = time.AfterFunc(b.maxWait, func() {
		b.mu.Lock()
		w.expired = true
		b.mu.Unlock()
		b.processQueue()
	})
	b.queue = append(b.queue, w)
	b.waiting.Add(1)
	b.mu.Unlock()
	b.processQueue()
}

// RetryWaiters retries the waiting reservations. Call it periodically, since the capacity changes with the size of the
// data.
func (b *Budget) RetryWaiters() {
	if b.Waiting() > 0 {
		b.processQueue()
	}
}

// processQueue completes every wait that can be granted or must be refused.
func (b *Budget) processQueue() {
	b.mu.Lock()
	ended := b.dequeueFinished()
	b.waiting.Store(int32(len(b.queue)))
	b.mu.Unlock()
	for _, w := range ended {
		w.timer.Stop()
		if w.err == nil {
			w.account.record(w.n)
		}
		if w.err != nil || !b.mustCollectBefore(w.n) {
			w.done(w.err)
			continue
		}
		go func() { // the caller may hold locks
			b.collect()
			w.done(nil)
		}()
	}
}

// dequeueFinished removes and returns the waiters that were granted or refused. The caller holds mu.
//
// Waiters are served oldest first. Small ones may overtake, and so may those that already hold memory, which they
// release only when they finish. If those deadlock on each other's memory, the youngest is refused.
func (b *Budget) dequeueFinished() (ended []*waiter) {
	capacity, blocked := b.Capacity(), false
	var pinned, smallest int64 = 0, Unlimited
	youngest := -1
	left := b.queue[:0]
	for _, w := range b.queue {
		held := w.account.reserved.Load()
		switch {
		case held == closed:
			w.err = ErrClosed
		case (!blocked || held > 0 || w.n < largeBytes) && b.reserveOrCollect(w.account.kind, w.n):
		case w.expired, held+w.n > capacity:
			w.err = b.Refuse(held + w.n)
		default:
			if blocked = true; held > 0 {
				pinned, smallest, youngest = pinned+held, min(smallest, w.n), len(left)
			}
			left = append(left, w)
			continue
		}
		ended = append(ended, w)
	}
	clear(b.queue[len(left):])
	b.queue = left
	if youngest >= 0 && pinned+smallest > capacity {
		w := left[youngest]
		w.err = b.Refuse(w.account.Reserved() + w.n)
		b.queue, ended = slices.Delete(left, youngest, youngest+1), append(ended, w)
	}
	return ended
}
