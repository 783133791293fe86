package txn

import (
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// cleanupTimeout is how long a node tries to clean up after a transaction. After that, the partition leaders do it; see
// recovery.
const cleanupTimeout = 2 * time.Second

// largeCall is the size from which planning a call can take milliseconds.
const largeCall = 256 << 10

// txn coordinates a cross-partition transaction with two-phase commit. Package twophase describes the protocol.
//
//	begin ──> lock ──> execute ──> commitPrimary ──> commitSecondaries ──> reply
//	  ^        │          │          └──> resolve, if the outcome is unknown
//	  └────────┴──────────┘ retry on conflict
//
// The steps are sequential. Each runs on the goroutine that delivered the last reply of the previous step.
type txn struct {
	svc             *Service
	call            *command.Call // the client's call; valid until answered
	answered        bool
	isLarge         bool // see largeCall
	deadline        stall.Deadline
	lockInOrder     bool                // a key was locked: join a lane, or else acquire locks one at a time, waiting for each
	planOnly        bool                // a workspace cannot run the call
	planSuffices    bool                // the call needs a workspace only to share a commit with others
	dryRunDone      bool                // see dryRun
	optimisticReads int                 // attempts made without locks
	retries         int                 // attempts that ended in a conflict
	undeclaredKeys  [][]byte            // keys that a script was found to need; nil if none
	listed          map[string]struct{} // patterns already expanded into undeclaredKeys

	queries command.ServerQueries // made by scripts

	now       int64  // the time and the random seed are fixed across attempts, so that a script
	random    uint64 // that derives key names from them derives the same ones each time
	micros    int64  // now, as scripts see it
	id        []byte
	plan      *twophase.Plan
	replyLost bool // a partial reply that the client needs was lost

	delay   capacity.Delay    // see withCapacity
	demands []capacity.Demand // reserved in the ledger
	logged  int64             // reserved by beginIfLogFits

	overdraws bool   // it holds the node's overdraft
	permit    permit // see hasPermit

	reserved reservedKeys
	denials  stepDenials // of the current attempt
}

// Start runs a call whose keys span partitions. deadline is monotonic.
func (s *Service) Start(c *command.Call, deadline int64) {
	s.stats.Calls.Add(1)
	t := s.newTxn(c, deadline)
	t.isLarge = command.CommandSize(c.Args) >= largeCall
	t.offloadIfLarge(t.beginIfLogFits)
}

func (s *Service) newTxn(c *command.Call, deadline int64) *txn {
	return &txn{svc: s, call: c, deadline: s.stalls.Deadline(stall.AnyPartition, deadline)}
}

// offloadIfLarge runs a step whose cost grows with the call. For a large call, it must not block the client's event loop or the shard
// that delivered the last reply, and it counts as a long command.
func (t *txn) offloadIfLarge(step func()) {
	if t.svc.rt.IsSimulated() || !t.isLarge {
		step()
		return
	}
	go func() {
		defer t.svc.stalls.Watch(nil).Stop()
		step()
	}()
}

// WrapUndeclared returns the call to route in place of one that may access undeclared keys. It first runs on the
// partition of its declared keys. If it needs other keys, that attempt has no effect, and it is rerun as a
// cross-partition transaction.
func (s *Service) WrapUndeclared(c *command.Call, deadline int64) *command.Call {
	first := c.NewPart(c.Args)
	first.Client, first.Sequential = c.Client, c.Sequential
	first.Rerouted = c.Rerouted // otherwise another split would queue it behind c, which waits for it
	due := s.stalls.Deadline(stall.AnyPartition, deadline)
	first.OnComplete = func(first *command.Call) {
		if !c.Spec.NeedsNonLocalKeys(first.Out.Buf) {
			c.ReadAt, c.Rerouted, c.Out.Denials = first.ReadAt, first.Rerouted, first.Out.Denials
			c.Out.Take(first.Out.Buf)
			c.Finish()
			return
		}
		t := &txn{svc: s, call: c, deadline: due, undeclaredKeys: [][]byte{}}
		if !c.Spec.AnyKey(c.Args, func([]byte) bool { return true }) {
			t.undeclaredKeys = [][]byte{{}} // a transaction needs at least one participant
		}
		s.stats.Calls.Add(1)
		t.beginIfLogFits()
	}
	return first
}

// scriptTime returns the time, in Unix microseconds, of a script that runs on this node at nowMs.
func (s *Service) scriptTime(nowMs int64) int64 {
	return command.MicrosAt(nowMs, replica.WallMicros(s.rt.Time))
}

// allowance returns the allowance that step replies are charged to, or nil once the call has been answered and returned
// to its client.
func (t *txn) allowance() *command.Allowance {
	if t.answered {
		return nil
	}
	return t.call.Allowance()
}

// observer returns the observer of the client's call, or nil.
func (t *txn) observer() command.TxnObserver {
	if t.answered {
		return nil
	}
	o, _ := t.call.Observer.(command.TxnObserver)
	return o
}

func (t *txn) requester() requester {
	b := requester{allowance: t.allowance(), reserved: &t.reserved, denials: &t.denials}
	if !t.answered {
		b.layoutChanges, b.onStandby = t.call.Layout.Changes, t.call.OnStandby
	}
	if o := t.observer(); o != nil {
		b.observers = []command.TxnObserver{o}
	}
	return b
}

// sendStep is a stepSender on behalf of the client's call.
func (t *txn) sendStep(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	t.svc.send(t.requester(), partition, spec, args, deadline, t.reportingProgress(then))
}

// sendIdempotent is like sendStep, but retries; see Service.sendIdempotent.
func (t *txn) sendIdempotent(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	t.svc.sendIdempotent(t.requester(), partition, spec, args, deadline, t.reportingProgress(then))
}

// fail handles the error reply of a step that changed nothing. The protocol's own errors start another attempt, and
// never reach the client.
func (t *txn) fail(why []byte) {
	switch {
	case isErrorKind(why, command.ErrLocked):
		t.svc.countRetry(RetryLocked)
		t.lockInOrder = true
		t.begin()
	case isErrorKind(why, command.ErrTxnsPaused), isErrorKind(why, command.ErrAborted), isErrorKind(why, command.UnknownResult):
		t.retryWithBackoff()
	default:
		t.answer(why)
	}
}

// retryWithBackoff restarts the transaction after a delay, or fails it if time has run out.
func (t *txn) retryWithBackoff() {
	s := t.svc
	if t.call.Client.IsDisconnected() || !s.canRetry(t.deadline.At()) {
		t.refuse(command.ErrLockTimeout)
		return
	}
	s.countRetry(RetryInterrupted)
	// Start with a short delay: a split takes a millisecond or two, while a backup pauses writes for longer.
	s.rt.AfterFunc(min(service.RetryAfter, time.Millisecond<<min(t.retries, 10)), t.begin)
	t.retries++
}

// renewDeadline gives the transaction the time of a new call.
func (t *txn) renewDeadline() {
	s := t.svc
	t.deadline.Extend(max(0, s.rt.CallTimeout-time.Duration(t.deadline.At()-s.rt.Clock.Monotonic())))
}

func (t *txn) isExpired() bool {
	return t.answered || t.svc.rt.Clock.Monotonic()+service.RetryAfter.Nanoseconds() >= t.deadline.At()
}

// succeed replies with the plan's result.
func (t *txn) succeed() {
	t.svc.countLookups(t.plan.Lookups)
	t.denials.add(t.plan.Denials())
	t.svc.afterServed(&t.reserved, t.deadline.At(), func() { t.complete(t.plan.Reply(), t.plan.Messages, t.denials.take()) })
}

// complete publishes the messages of commands that ran on this node, and then replies.
func (t *txn) complete(reply []byte, messages []command.Message, denials command.Denials) {
	if !t.answered {
		t.call.Out.Denials = denials
	}
	if len(messages) == 0 {
		t.answer(reply)
		return
	}
	if t.svc.publisher.PublishAll(messages); !t.answered {
		t.detach()
		t.svc.publisher.AfterDelivery(t.deadline.At(), func() { t.call.Complete(reply) })
	}
}

// answer completes the client's call, unless it is already complete.
func (t *txn) answer(reply []byte) {
	switch {
	case t.answered:
	case t.isDelete() && isErrorKind(reply, "OOM"), (t.isDelete() || t.isBulk()) && isErrorKind(reply, "DISKFULL"):
		t.runPerPartition()
	default:
		t.detach()
		t.call.Out.Take(reply)
		t.call.Finish()
	}
}

// detach releases what the transaction has reserved for the client's call, which is about to be completed or handed on.
func (t *txn) detach() {
	t.answered = true
	t.releaseCapacity()
	t.releaseLog()
	t.endOverdraft()
	t.svc.commits.release(&t.permit)
}

func (t *txn) refuse(message string) {
	var r command.Reply
	r.Error(message)
	t.answer(r.Buf)
}

// fanOut sends a command to each participant in parallel, and calls then with all replies.
func (t *txn) fanOut(
	participants []*twophase.Participant, deadline int64, send stepSender,
	commandFor func(*twophase.Participant) (*command.Spec, [][]byte), then func(replies [][]byte),
) {
	if len(participants) == 0 { // after a merge, the primary may be the only participant
		then(nil)
		return
	}
	var mu sync.Mutex
	replies, left := make([][]byte, len(participants)), len(participants)
	for i, at := range participants {
		spec, args := commandFor(at)
		send(at.Partition, spec, args, deadline, func(reply []byte) {
			mu.Lock()
			replies[i] = reply
			left--
			last := left == 0
			mu.Unlock()
			if last {
				then(replies)
			}
		})
	}
}
