package txn

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/capacity"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/command/twophase"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replica"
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
	return command.MicrosAt(nowMs, replica.WallMicros(s.rt.Clock))
}

// needsWorkspace reports whether a plan cannot know enough about a call in advance: which keys its scripts use, whether what they add
// fits, or what a SWAPDB that StartSwap has not taken leaves for the other commands.
func needsWorkspace(c *command.Call) bool {
	if c.Spec.MayAccessUndeclared || c.Spec.IsDeferrable(c.Args) {
		return true
	}
	if !c.Spec.NodeCoordinated {
		return false
	}
	_, commands, _ := c.Commands()
	return slices.ContainsFunc(commands, func(c *command.Call) bool { return c.Spec.IsSwap() || c.Spec.IsInconclusive(c.Args) })
}

func (t *txn) begin() {
	t.releaseCapacity()
	t.denials.take()
	t.planSuffices = false
	s := t.svc
	if t.call.OnStandby && s.isStandby() {
		t.optimisticReads = 0
	}
	hasWorkspaces := !t.planOnly && !t.call.WithoutLocks && s.router.Map().Format() >= formats.Workspaces
	if hasWorkspaces && needsWorkspace(t.call) {
		s.join(t, true)
		return
	}
	t.allowance().Restart()
	t.allowance().WillCopy()
	number := s.peers.NextID()
	if t.now == 0 {
		t.now, t.random = s.rt.Clock.WallMillis(), number
		t.micros = s.scriptTime(t.now)
	}
	plan, problem := twophase.NewPlan(s.router.Keys(), t.call, t.now, t.random, t.undeclaredKeys)
	if problem == "" && !plan.Gathers() && s.router.Map().Format() < formats.NestedMove && t.call.Spec.NestsMove(t.call.Args) {
		problem = command.ErrNestedMove
	}
	if problem != "" {
		t.refuse(problem)
		return
	}
	if hasWorkspaces && plan.Gathers() {
		s.join(t, true)
		return
	}
	if refusal := s.fullTransaction(t.call); refusal != "" && !plan.Gathers() {
		t.call.Args, t.call.Admitted = t.call.Spec.ArgsWhenFull(t.call.Args, refusal), true
		t.begin()
		return
	}
	// A plan that meets no other transaction is cheaper than a workspace, because it fetches nothing.
	if plan.NoWait = hasWorkspaces && !plan.NeedsLocks; plan.NoWait && t.joinsLane(plan) {
		return
	}
	if t.call.WithoutLocks && t.call.Spec.IsWrite() {
		if plan.NoWait = !plan.NeedsLocks && !plan.PrefersWorkspace() && !t.lockInOrder; !plan.NoWait {
			t.refuse(command.ErrLocked)
			return
		}
	}
	if !t.hasPermit() {
		return
	}
	if !t.call.WithoutLocks && s.router.Map().Format() >= formats.Workspaces { // the commands of a pipeline need no common time
		plan.UseCommonTime()
	}
	plan.LoadScripts, plan.Listed, plan.ServerQueries, plan.Micros = s.shareScripts, t.listed, &t.queries, t.micros
	if reads := t.call.ReadSet(); reads != nil && reads.Expect != nil && plan.Gathers() {
		reads.Reset()
		reads.Expect(t.undeclaredKeys) // a script that needs any other key restarts the transaction
	}
	t.plan, t.id = plan, binary.LittleEndian.AppendUint64(nil, number)
	t.allowShrinking()
	if !t.call.Spec.IsWrite() && !plan.NeedsLocks && t.optimisticReads < maxOptimisticReads {
		t.optimisticReads++
		t.readOptimistic()
		return
	}
	if t.call.WithoutLocks && !t.call.Spec.IsWrite() {
		t.refuse(command.ErrLocked)
		return
	}
	if t.call.Spec.MayAccessUndeclared && !t.dryRunDone {
		t.dryRunDone = true
		t.dryRun()
		return
	}
	participants := plan.Participants
	if plan.SkipsPrimaryLock() {
		participants = participants[:len(participants)-1]
	}
	if t.lockInOrder || len(participants) == 1 && !plan.NoWait {
		t.lockNext(participants, nil)
		return
	}
	// Lock requests must not be resent: a duplicate could arrive after the transaction has ended.
	lock := func(at *twophase.Participant) (*command.Spec, [][]byte) { return t.lockCommand(at, true) }
	t.fanOut(participants, t.deadline.At(), t.sendStep, lock, func(replies [][]byte) { t.onLockReplies(participants, replies) })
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

// dryRun runs a script on unlocked copies of its keys to discover which other keys it needs. That is faster than
// discovering them with locks held.
func (t *txn) dryRun() {
	t.fanOut(t.plan.Participants, t.deadline.At(), t.sendStep, t.plan.UnvalidatedRead, func(replies [][]byte) {
		for i, at := range t.plan.Participants {
			if !t.plan.HandleLockReply(at, replies[i]) { // the error will recur in the real attempt
				t.begin()
				return
			}
		}
		t.compute(func([]*twophase.Participant) {
			if t.plan.IsIncomplete() {
				t.dryRunDone = t.isExpired()
				t.addMissingKeys()
				return
			}
			t.begin()
		})
	})
}

// compute executes the plan and passes the participants with writes to then. Commands that run on this node, such as
// scripts, may be slow. They must not block the shard or peer connection that delivered the last reply, and their time
// does not count towards deadlines.
func (t *txn) compute(then func(writers []*twophase.Participant)) {
	s := t.svc
	if !t.plan.RunsLocally() || s.rt.IsSimulated() { // simulated time does not advance meanwhile
		then(t.plan.PlanWrites())
		return
	}
	go func() {
		watchdog := s.stalls.Watch(nil)
		writers := t.plan.PlanWrites()
		watchdog.Stop()
		then(writers)
	}()
}

// retryIfIncomplete reports whether a script needed keys outside the plan. If so, it restarts the transaction with
// those keys, or fails it if time has run out.
func (t *txn) retryIfIncomplete() bool {
	if !t.plan.IsIncomplete() {
		return false
	}
	if t.isExpired() {
		t.refuse(command.ClusterDown + " the script accesses too many undeclared keys: it was not executed")
	} else {
		t.addMissingKeys()
	}
	return true
}

func (t *txn) lockCommand(at *twophase.Participant, noWait bool) (*command.Spec, [][]byte) {
	return t.plan.Lock(at, &command.Lock{
		ID: t.id, NoWait: noWait, AvoidsWaiters: t.call.AvoidsWaiters, Overdraws: t.overdraws, Coordinator: string(t.svc.rt.ID),
	})
}

// lockNext locks the participants in order, waiting for each. replies holds the replies so far.
func (t *txn) lockNext(participants []*twophase.Participant, replies [][]byte) {
	if len(replies) == len(participants) {
		t.execute()
		return
	}
	at := participants[len(replies)]
	spec, args := t.lockCommand(at, false)
	t.sendStep(at.Partition, spec, args, t.deadline.At(), func(reply []byte) {
		replies = append(replies, reply)
		if t.plan.HandleLockReply(at, reply) {
			t.lockNext(participants, replies)
		} else {
			t.abort(participants[:len(replies)], reply)
		}
	})
}

// onLockReplies handles the replies to lock requests that were sent in parallel.
func (t *txn) onLockReplies(participants []*twophase.Participant, replies [][]byte) {
	for i, at := range participants {
		if !t.plan.HandleLockReply(at, replies[i]) {
			t.abort(participants, replies[i])
			return
		}
	}
	t.execute()
}

// abort releases any locks on the participants after the failure reply why. Nothing has been written, and nothing will
// be under this transaction ID.
func (t *txn) abort(participants []*twophase.Participant, why []byte) {
	t.release(participants)
	switch {
	case t.answered:
	case twophase.HasChanged(why):
		r := command.Reply{Proto: t.call.Out.Proto}
		r.NullArray()
		t.answer(r.Buf)
	default:
		t.fail(why)
	}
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

// execute runs the commands once all required locks are held.
func (t *txn) execute() {
	if t.call.Spec.IsWrite() && !t.overdraws && t.plan.LacksMemory() {
		t.awaitOverdraft()
		return
	}
	if t.plan.HasCommonTime() && !t.plan.SetCommonTime() {
		t.abort(t.plan.Participants, []byte(twophase.ChangedReply))
		return
	}
	t.offloadIfLarge(func() { t.compute(t.commit) })
}

// commit applies the computed writes to the participants.
func (t *txn) commit(writers []*twophase.Participant) {
	switch {
	case t.plan.IsIncomplete():
		t.release(t.plan.Participants)
		t.retryIfIncomplete()
	case len(writers) == 0:
		t.succeed()
		t.release(t.plan.Participants)
	case len(writers) == 1 && !t.plan.SkipsPrimaryLock() && !t.plan.HasCommonTime(): // its primary can resolve an unknown outcome
		t.withCapacity(writers, func() { t.commitSingle(writers[0]) })
	default:
		t.withCapacity(writers, t.commitPrimary)
	}
}

// commitSingle commits a transaction that writes to only one partition. The others were only read.
func (t *txn) commitSingle(at *twophase.Participant) {
	spec, args := t.plan.Finish(at, t.id)
	t.sendStep(at.Partition, spec, args, t.deadline.At(), func(reply []byte) {
		switch {
		case t.plan.HandleFinishReply(at, reply):
			t.succeed()
			t.release(t.plan.Participants)
		case twophase.HasChanged(reply), isErrorKind(reply, command.ErrTxnsPaused): // the lock was lost, or the partition has split
			t.abort(t.plan.Participants, []byte("-"+command.ErrAborted))
		default:
			t.answer(reply)
			t.release(t.plan.Participants)
		}
	})
}

func (t *txn) commitPrimary() {
	primary := t.plan.Primary()
	spec, args := t.plan.Commit(t.id)
	t.sendStep(primary.Partition, spec, args, t.deadline.At(), func(reply []byte) {
		switch {
		case t.plan.HandleFinishReply(primary, reply):
			t.commitSecondaries()
		case isErrorKind(reply, command.UnknownResult):
			t.resolve(reply)
		default:
			t.abort(t.plan.Participants, reply)
		}
	})
}

// resolve asks the primary whether a commit with an unknown outcome took effect. If it did not, the primary records an
// abort, so that it never will.
func (t *txn) resolve(unknown []byte) {
	deadline := t.deadline.At()
	if t.isExpired() {
		t.answer(unknown)
		deadline = t.svc.cleanupDeadline()
	}
	primary := t.plan.Primary()
	spec, args := twophase.Resolve(t.id)
	t.svc.sendIdempotent(requester{}, primary.Partition, spec, args, deadline, func(reply []byte) {
		switch {
		case string(reply) == ":0\r\n":
			t.abort(t.plan.Participants, []byte("-"+command.ErrAborted))
		case string(reply) == ":1\r\n":
			t.replyLost = t.plan.NeedsReply(primary)
			t.commitSecondaries()
		case t.plan.HandleFinishReply(primary, reply):
			t.commitSecondaries()
		default:
			t.answer(unknown)
		}
	})
}

// commitSecondaries applies a committed transaction to the remaining participants.
func (t *txn) commitSecondaries() {
	others, deadline := t.plan.Participants[:len(t.plan.Participants)-1], t.deadline.At()
	if t.isExpired() {
		deadline = t.svc.cleanupDeadline()
	}
	finish := func(at *twophase.Participant) (*command.Spec, [][]byte) { return t.plan.Finish(at, t.id) }
	t.fanOut(others, deadline, t.sendIdempotent, finish, func(replies [][]byte) {
		allDone := true
		for i, at := range others {
			switch {
			case t.plan.HandleFinishReply(at, replies[i]):
			case twophase.HasChanged(replies[i]): // another node has already applied it
				t.replyLost = t.replyLost || t.plan.NeedsReply(at)
			default:
				t.replyLost, allDone = t.replyLost || t.plan.NeedsReply(at), false
			}
		}
		if allDone {
			t.svc.recovery.queueCleanup(t.plan.Primary().Partition, twophase.DropRecord, t.id)
		}
		if t.replyLost {
			t.refuse(command.UnknownResult + " the command was executed, but a partition did not return its reply in time")
		} else {
			t.succeed()
		}
	})
}

// renewDeadline gives the transaction the time of a new call.
func (t *txn) renewDeadline() {
	s := t.svc
	t.deadline.Extend(max(0, s.rt.CallTimeout-time.Duration(t.deadline.At()-s.rt.Clock.Monotonic())))
}

func (t *txn) isExpired() bool {
	return t.answered || t.svc.rt.Clock.Monotonic()+service.RetryAfter.Nanoseconds() >= t.deadline.At()
}

// release unlocks the participants asynchronously.
func (t *txn) release(participants []*twophase.Participant) {
	for _, at := range participants {
		if t.plan.SkipsPrimaryLock() && at == t.plan.Primary() {
			continue
		}
		spec, args := t.plan.Release(at, t.id)
		t.svc.sendIdempotent(requester{}, at.Partition, spec, args, t.svc.cleanupDeadline(), func([]byte) {})
	}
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
