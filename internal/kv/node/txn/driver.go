package txn

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/service"
)

// cleanupTimeout is how long a node tries to clean up after a transaction. After that, the partition leaders do it; see recovery.
const cleanupTimeout = 2 * time.Second

// clients is the calls that a transaction runs for: a txn's single call, or all calls in a commitGroup or an epoch.
type clients interface {
	requester() *requester
	// round is like driver.exchange, but counts as progress of the calls.
	round(from *requester, deadline int64, requests ...twophase.Request) []twophase.Result
	// deadline returns the earliest deadline of the calls, and latestDeadline the latest, which is 0 once they have been answered.
	deadline() int64
	latestDeadline() int64
	reject(twophase.Result)
}

// driver takes a transaction from its locks to its end, however the locks were acquired. It keeps three rules:
//
//  1. The commit is sent at most once. If its outcome is unknown, only the primary can tell.
//  2. Locks are released only while the transaction certainly has not committed. Otherwise a participant could lose its part.
//  3. The commit record is deleted only after all participants have finished.
type driver struct {
	svc     *Service
	task    *task
	clients clients

	locks   *twophase.LockSet // of the current attempt; nil after release
	retries int
	served  []twophase.Request // wait for the blocked clients that the commit has woken
	denials command.Denials    // of the scripts in the steps
	held    holdings
}

// exchange sends requests in parallel and returns their results.
func (d *driver) exchange(from *requester, deadline int64, requests ...twophase.Request) (results []twophase.Result) {
	if len(requests) == 0 {
		return nil
	}
	d.task.await(func(done func()) {
		d.svc.sendAll(from, requests, deadline, func(all []twophase.Result) {
			results = all
			done()
		})
	})
	for i, r := range results {
		if d.denials.Merge(r.Denials); r.Reserved != nil {
			spec, args := command.AwaitServedArgs(r.Reserved)
			d.served = append(d.served, twophase.Request{Partition: requests[i].Partition, Spec: spec, Args: args})
		}
	}
	return results
}

// step sends requests for the clients, and returns their results.
func (d *driver) step(requests ...twophase.Request) []twophase.Result {
	return d.clients.round(d.clients.requester(), d.clients.deadline(), requests...)
}

// commit sends the commit to the primary, and if that succeeds, the finishes to the other participants. The transaction has committed if
// the decision is OK. If it is Unknown, the clients have been told so. Otherwise the transaction has had no effect, and never will.
func (d *driver) commit(commit twophase.Request, finishes []twophase.Request) (decision twophase.Result, finished []twophase.Result) {
	decision = d.clients.round(d.clients.requester(), d.clients.latestDeadline(), commit)[0]
	if decision.Status == twophase.Unknown {
		decision = d.resolve(commit.Partition, decision)
	}
	if decision.Status == twophase.OK || decision.Status == twophase.Unknown {
		d.locks.Disown()
	}
	if decision.Status != twophase.OK {
		return decision, nil
	}
	// Even if the replies are known, waiting lets the client see its writes with commands that ignore locks, such as SCAN.
	from := d.clients.requester()
	from.repeats = true
	finished = d.clients.round(from, d.closingDeadline(), finishes...)
	if !slices.ContainsFunc(finished, twophase.Result.HasFailed) { // Changed means that recovery has finished the participant
		d.svc.dropRecord(commit, d.locks.ID())
	}
	return decision, finished
}

// resolve asks the primary for the outcome of a commit. If it has not taken effect, the primary records an abort, so that it never will.
func (d *driver) resolve(primary uint32, unknown twophase.Result) twophase.Result {
	if d.isExpired() {
		d.clients.reject(unknown)
	}
	outcome := d.exchange(&requester{repeats: true}, d.closingDeadline(), twophase.Resolve(primary, d.locks.ID()))[0]
	if outcome.Status == twophase.OK || outcome.Status == twophase.Aborted {
		return outcome
	}
	d.clients.reject(unknown)
	return unknown
}

// release unlocks all keys without writing, and does not wait.
func (d *driver) release() {
	s, locks := d.svc, d.locks
	if d.locks = nil; locks == nil {
		return
	}
	for _, release := range locks.Release() {
		s.cleanUp(release, func(r twophase.Result) {
			if earlier, ok := locks.ReleaseEarlier(release.Partition); ok && r.Status == twophase.Paused {
				s.cleanUp(earlier, ignore)
			}
		})
	}
}

// backOff pauses before the next attempt. It starts short: a split takes a millisecond or two, while a backup pauses writes for longer.
func (d *driver) backOff() {
	d.svc.countRetry(RetryInterrupted)
	d.task.sleep(min(service.RetryAfter, time.Millisecond<<min(d.retries, 10)))
	d.retries++
}

// afterServed calls then once the blocked clients that the commit has woken have been served. It does not wait, because they may need
// the transaction's locks or its lane.
func (d *driver) afterServed(then func()) {
	served := d.served
	d.served = nil
	d.svc.sendAll(&requester{noTouch: true}, served, d.clients.latestDeadline(), func([]twophase.Result) { then() })
}

// isExpired reports whether no client has time for another round.
func (d *driver) isExpired() bool {
	return d.svc.rt.Clock.Monotonic()+service.RetryAfter.Nanoseconds() >= d.clients.latestDeadline()
}

// closingDeadline returns the deadline for the steps after the commit, which continue without clients.
func (d *driver) closingDeadline() int64 {
	if d.isExpired() {
		return d.svc.cleanupDeadline()
	}
	return d.clients.latestDeadline()
}
