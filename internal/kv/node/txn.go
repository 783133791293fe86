package node

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/capacity"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// cleanupTimeout is how long a node tries to clean up after a transaction. After that, the partition leaders do it; see
// txnRecovery.
const cleanupTimeout = 2 * time.Second

// txn coordinates a cross-partition transaction with two-phase commit. Package command describes the protocol.
//
//	begin ──> lock ──> execute ──> commitPrimary ──> commitSecondaries ──> reply
//	  ^        │          │          └──> resolve, if the outcome is unknown
//	  └────────┴──────────┘ retry on conflict
//
// The steps are sequential. Each runs on the goroutine that delivered the last reply of the previous step.
type txn struct {
	node            *Node
	call            *command.Call // the client's call; valid until answered
	answered        bool
	baseDeadline    int64               // the deadline minus the stall time elapsed at the start; see deadline
	done            func()              // called when the client is answered
	lockInOrder     bool                // acquire locks one at a time, waiting for each
	dryRunDone      bool                // see dryRun
	optimisticReads int                 // attempts made without locks
	retries         int                 // attempts that ended in a conflict
	undeclaredKeys  [][]byte            // keys that a script was found to need; nil if none
	listed          map[string]struct{} // patterns already expanded into undeclaredKeys

	inquiries command.ServerQueries // made by scripts

	now       int64  // the time and the random seed are fixed across attempts, so that a script
	random    uint64 // that derives key names from them derives the same ones each time
	id        []byte
	plan      *command.Plan
	replyLost bool // a partial reply that the client needs was lost

	delay   capacity.Delay    // see withCapacity
	demands []capacity.Demand // reserved in the ledger

	overdraws bool // it holds the node's overdraft
}

// startTxn starts a cross-partition transaction for c.
func (n *Node) startTxn(b *batch, c *command.Call, deadline int64) {
	t := &txn{node: n, call: c, baseDeadline: deadline - n.stalls.elapsed(), done: func() {}}
	if c.Spec.IsWrite() {
		t.done = b.addToBarrier(c)
	}
	t.begin()
}

// wrapUndeclared returns the call to route in place of one that may access undeclared keys. It first runs on the
// partition of its declared keys. If it needs other keys, that attempt has no effect, and it is rerun as a
// cross-partition transaction.
func (n *Node) wrapUndeclared(c *command.Call, deadline int64) *command.Call {
	first := c.NewPart(c.Args)
	first.Client = c.Client
	due := deadline - n.stalls.elapsed()
	first.OnComplete = func(first *command.Call) {
		if !c.Spec.NeedsNonLocalKeys(first.Out.Buf) {
			c.ReadAt = first.ReadAt
			c.Out.Take(first.Out.Buf)
			c.Finish()
			return
		}
		t := &txn{node: n, call: c, baseDeadline: due, done: func() {}, undeclaredKeys: [][]byte{}}
		if !c.Spec.AnyKey(c.Args, func([]byte) bool { return true }) {
			t.undeclaredKeys = [][]byte{{}} // a transaction needs at least one participant
		}
		t.begin()
	}
	return first
}

func (t *txn) begin() {
	t.releaseCapacity()
	n := t.node
	t.allowance().Restart()
	t.allowance().WillCopy()
	number := n.forwards.nextID()
	if t.now == 0 {
		t.now, t.random = n.clock.WallMillis(), number
	}
	plan, problem := n.view.Load().router.Plan(t.call, t.now, t.random, t.undeclaredKeys)
	if problem != "" {
		t.refuse(problem)
		return
	}
	plan.LoadScripts, plan.Listed, plan.ServerQueries = n.shareScripts, t.listed, &t.inquiries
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
	if t.call.Spec.MayAccessUndeclared && !t.dryRunDone {
		t.dryRunDone = true
		t.dryRun()
		return
	}
	participants := plan.Participants
	if plan.SkipsPrimaryLock() {
		participants = participants[:len(participants)-1]
	}
	if t.lockInOrder || len(participants) == 1 {
		t.lockNext(participants, nil)
		return
	}
	// Lock requests must not be resent: a duplicate could arrive after the transaction has ended.
	t.fanOut(participants, t.deadline(), t.sendStep, func(at *command.Participant) (*command.Spec, [][]byte) { return t.lockCommand(at, true) }, func(replies [][]byte) {
		t.onLockReplies(participants, replies)
	})
}

// allowance returns the allowance that step replies are charged to, or nil once the call has been answered and returned
// to its client.
func (t *txn) allowance() *command.Allowance {
	if t.answered {
		return nil
	}
	return t.call.Allowance()
}

// sendStep is a stepSender that charges the reply to the client's call.
func (t *txn) sendStep(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	t.node.sendStepCharged(t.allowance(), partition, spec, args, deadline, then)
}

// sendIdempotent is like sendStep, but retries; see Node.sendIdempotent.
func (t *txn) sendIdempotent(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	t.node.sendIdempotentCharged(t.allowance(), partition, spec, args, deadline, then)
}

// dryRun runs a script on unlocked copies of its keys to discover which other keys it needs. That is faster than
// discovering them with locks held.
func (t *txn) dryRun() {
	t.fanOut(t.plan.Participants, t.deadline(), t.sendStep, t.plan.UnvalidatedRead, func(replies [][]byte) {
		for i, at := range t.plan.Participants {
			if !t.plan.HandleLockReply(at, replies[i]) { // the error will recur in the real attempt
				t.begin()
				return
			}
		}
		t.compute(func([]*command.Participant) {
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
func (t *txn) compute(then func(writers []*command.Participant)) {
	n := t.node
	if !t.plan.RunsLocally() || n.opts.Driver != nil { // simulated time does not advance meanwhile
		then(t.plan.PlanWrites())
		return
	}
	go func() {
		watchdog := n.stalls.watch(nil)
		writers := t.plan.PlanWrites()
		watchdog.stop()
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

func (t *txn) lockCommand(at *command.Participant, noWait bool) (*command.Spec, [][]byte) {
	return t.plan.Lock(at, &command.Lock{ID: t.id, NoWait: noWait, Overdraws: t.overdraws, Coordinator: string(t.node.id)})
}

// lockNext locks the participants in order, waiting for each. replies holds the replies so far.
func (t *txn) lockNext(participants []*command.Participant, replies [][]byte) {
	if len(replies) == len(participants) {
		t.execute()
		return
	}
	at := participants[len(replies)]
	spec, args := t.lockCommand(at, false)
	t.sendStep(at.Partition, spec, args, t.deadline(), func(reply []byte) {
		replies = append(replies, reply)
		if t.plan.HandleLockReply(at, reply) {
			t.lockNext(participants, replies)
		} else {
			t.abort(participants[:len(replies)], reply)
		}
	})
}

// onLockReplies handles the replies to lock requests that were sent in parallel.
func (t *txn) onLockReplies(participants []*command.Participant, replies [][]byte) {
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
func (t *txn) abort(participants []*command.Participant, why []byte) {
	t.release(participants)
	switch {
	case t.answered:
	case command.HasChanged(why):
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
		t.lockInOrder = true
		t.begin()
	case isErrorKind(why, command.ErrTxnsPaused), isErrorKind(why, command.ErrAborted), isErrorKind(why, command.UnknownResult):
		t.retryWithBackoff()
	default:
		t.answer(why)
	}
}

// isErrorKind reports whether reply is an error whose code is the first word of message.
func isErrorKind(reply []byte, message string) bool {
	kind, _, _ := bytes.Cut([]byte(message), []byte(" "))
	return len(reply) > len(kind)+1 && reply[0] == '-' && bytes.HasPrefix(reply[1:], kind) && (reply[1+len(kind)] == ' ' || reply[1+len(kind)] == '\r')
}

// retryWithBackoff restarts the transaction after a delay, or fails it if time has run out.
func (t *txn) retryWithBackoff() {
	n := t.node
	if n.isStopping() || t.call.Client.IsDisconnected() || n.clock.Monotonic()+retryAfter.Nanoseconds() >= t.deadline() {
		t.refuse(command.ClusterDown + " timed out locking keys across partitions: the command was not executed")
		return
	}
	// Start with a short delay: a split takes a millisecond or two, while a backup pauses writes for longer.
	n.afterFunc(min(retryAfter, time.Millisecond<<min(t.retries, 10)), t.begin)
	t.retries++
}

// execute runs the commands once all required locks are held.
func (t *txn) execute() {
	if t.call.Spec.IsWrite() && !t.overdraws && t.plan.LacksMemory() {
		t.awaitOverdraft()
		return
	}
	t.compute(t.commit)
}

// commit applies the computed writes to the participants.
func (t *txn) commit(writers []*command.Participant) {
	switch {
	case t.plan.IsIncomplete():
		t.release(t.plan.Participants)
		t.retryIfIncomplete()
	case len(writers) == 0:
		t.succeed()
		t.release(t.plan.Participants)
	case len(writers) == 1 && !t.plan.SkipsPrimaryLock():
		t.withCapacity(writers, func() { t.commitSingle(writers[0]) })
	default:
		t.withCapacity(writers, t.commitPrimary)
	}
}

// commitSingle commits a transaction that writes to only one partition. The others were only read.
func (t *txn) commitSingle(at *command.Participant) {
	spec, args := t.plan.Finish(at, t.id)
	t.sendStep(at.Partition, spec, args, t.deadline(), func(reply []byte) {
		switch {
		case t.plan.HandleFinishReply(at, reply):
			t.succeed()
			t.release(t.plan.Participants)
		case command.HasChanged(reply), isErrorKind(reply, command.ErrTxnsPaused): // the lock was lost, or the partition has split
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
	t.sendStep(primary.Partition, spec, args, t.deadline(), func(reply []byte) {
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
	deadline := t.deadline()
	if t.isExpired() {
		t.answer(unknown)
		deadline = t.cleanupDeadline()
	}
	primary := t.plan.Primary()
	spec, args := command.Resolve(t.id)
	t.node.sendIdempotent(primary.Partition, spec, args, deadline, func(reply []byte) {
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
	others, deadline := t.plan.Participants[:len(t.plan.Participants)-1], t.deadline()
	if t.isExpired() {
		deadline = t.cleanupDeadline()
	}
	t.fanOut(others, deadline, t.sendIdempotent, func(at *command.Participant) (*command.Spec, [][]byte) { return t.plan.Finish(at, t.id) }, func(replies [][]byte) {
		allDone := true
		for i, at := range others {
			switch {
			case t.plan.HandleFinishReply(at, replies[i]):
			case command.HasChanged(replies[i]): // another node has already applied it
				t.replyLost = t.replyLost || t.plan.NeedsReply(at)
			default:
				t.replyLost, allDone = t.replyLost || t.plan.NeedsReply(at), false
			}
		}
		if t.replyLost {
			t.refuse(command.UnknownResult + " the command was executed, but a partition did not return its reply in time")
		} else {
			t.succeed()
		}
		if allDone {
			t.node.txnRecovery.queueCleanup(t.plan.Primary().Partition, command.DropRecord, t.id)
		}
	})
}

// shareScripts makes this node's scripts and function libraries available to a store. It prefers a local leader as the
// source, because followers may lag.
func (n *Node) shareScripts(to *store.Store) {
	all := n.allReplicas()
	if len(all) == 0 {
		return
	}
	i := slices.IndexFunc(all, func(r *replica.Replica) bool {
		_, leading := r.Leadership()
		return leading
	})
	from := all[max(i, 0)].Store()
	from.Lock()
	defer from.Unlock()
	to.ShareMetadataFrom(from)
}

// deadline returns when the transaction times out. Time spent waiting for long commands does not count.
func (t *txn) deadline() int64 { return t.baseDeadline + t.node.stalls.elapsed() }

func (t *txn) isExpired() bool {
	return t.answered || t.node.clock.Monotonic()+retryAfter.Nanoseconds() >= t.deadline()
}

func (t *txn) cleanupDeadline() int64 { return t.node.clock.Monotonic() + cleanupTimeout.Nanoseconds() }

// release unlocks the participants asynchronously.
func (t *txn) release(participants []*command.Participant) {
	for _, at := range participants {
		if t.plan.SkipsPrimaryLock() && at == t.plan.Primary() {
			continue
		}
		spec, args := t.plan.Release(at, t.id)
		t.node.sendIdempotent(at.Partition, spec, args, t.cleanupDeadline(), func([]byte) {})
	}
}

// succeed replies with the commands' result, and publishes the messages of commands that ran on this node.
func (t *txn) succeed() {
	reply := t.plan.Reply()
	if len(t.plan.Messages) == 0 {
		t.answer(reply)
		return
	}
	if t.node.PublishAll(t.plan.Messages); !t.answered {
		t.answered = true
		t.releaseCapacity()
		t.endOverdraft()
		t.node.afterDelivery(t.deadline(), func() {
			t.call.Complete(reply)
			t.done()
		})
	}
}

// answer completes the client's call, unless it is already complete.
func (t *txn) answer(reply []byte) {
	if !t.answered {
		t.answered = true
		t.releaseCapacity()
		t.endOverdraft()
		t.call.Out.Take(reply)
		t.call.Finish()
		t.done()
	}
}

func (t *txn) refuse(message string) {
	var r command.Reply
	r.Error(message)
	t.answer(r.Buf)
}

// fanOut sends a command to each participant in parallel, and calls then with all replies.
func (t *txn) fanOut(participants []*command.Participant, deadline int64, send stepSender, commandFor func(*command.Participant) (*command.Spec, [][]byte), then func(replies [][]byte)) {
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
