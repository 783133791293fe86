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
const clearingTime = 2 * time.Second

// txn coordinates a cross-partition transaction with two-phase commit. Package command describes the protocol.
//
//	begin ──> lock ──> execute ──> commitPrimary ──> commitSecondaries ──> reply
//	  ^        │          │          └──> resolve, if the outcome is unknown
//	  └────────┴──────────┘ retry on conflict
//
// The steps are sequential. Each runs on the goroutine that delivered the last reply of the previous step.
type together struct {
	node     *Node
	call     *command.Call // the client's call; valid until answered
	answered bool
	due      int64               // the deadline minus the stall time elapsed at the start; see deadline
	done     func()              // called when the client is answered
	patient  bool                // acquire locks one at a time, waiting for each
	scouted  bool                // see dryRun
	views    int                 // attempts made without locks
	tries    int                 // attempts that ended in a conflict
	reached  [][]byte            // keys that a script was found to need; nil if none
	listed   map[string]struct{} // patterns already expanded into undeclaredKeys

	inquiries command.Inquiries // made by scripts

	now    int64  // the time and the random seed are fixed across attempts, so that a script
	random uint64 // that derives key names from them derives the same ones each time
	id     []byte
	plan   *command.Plan
	lost   bool // a partial reply that the client needs was lost

	delay   capacity.Delay    // see withRoom
	demands []capacity.Demand // reserved in the ledger

	overdraws bool // it holds the node's overdraft
}

// startTxn starts a cross-partition transaction for c.
func (n *Node) startTogether(b *batch, c *command.Call, deadline int64) {
	t := &together{node: n, call: c, due: deadline - n.stalls.elapsed(), done: func() {}}
	if c.Spec.IsWrite() {
		t.done = b.noteWide(c)
	}
	t.begin()
}

// wrapUndeclared returns the call to route in place of one that may access undeclared keys. It first runs on the
// partition of its declared keys. If it needs other keys, that attempt has no effect, and it is rerun as a
// cross-partition transaction.
func (n *Node) reaching(c *command.Call, deadline int64) *command.Call {
	first := c.NewPart(c.Args)
	first.Client = c.Client
	due := deadline - n.stalls.elapsed()
	first.OnComplete = func(first *command.Call) {
		if !c.Spec.LacksKeys(first.Out.Buf) {
			c.ReadAt = first.ReadAt
			c.Out.Take(first.Out.Buf)
			c.Finish()
			return
		}
		t := &together{node: n, call: c, due: due, done: func() {}, reached: [][]byte{}}
		if !c.Spec.AnyKey(c.Args, func([]byte) bool { return true }) {
			t.reached = [][]byte{{}} // a transaction needs at least one participant
		}
		t.begin()
	}
	return first
}

func (t *together) begin() {
	t.releaseRoom()
	n := t.node
	t.allowance().Restart()
	t.allowance().WillCopy()
	number := n.forwards.number()
	if t.now == 0 {
		t.now, t.random = n.clock.WallMillis(), number
	}
	plan, problem := n.view.Load().router.Plan(t.call, t.now, t.random, t.reached)
	if problem != "" {
		t.refuse(problem)
		return
	}
	plan.Library, plan.Listed, plan.Inquiries = n.lendScripts, t.listed, &t.inquiries
	if reads := t.call.ReadSet(); reads != nil && reads.Expect != nil && plan.Gathers() {
		reads.Reset()
		reads.Expect(t.reached) // a script that needs any other key restarts the transaction
	}
	t.plan, t.id = plan, binary.LittleEndian.AppendUint64(nil, number)
	t.allowShrinking()
	if !t.call.Spec.IsWrite() && !plan.NeedsLocks && t.views < maxViews {
		t.views++
		t.view()
		return
	}
	if t.call.Spec.Reaching && !t.scouted {
		t.scouted = true
		t.scout()
		return
	}
	places := plan.Places
	if plan.IsDirect() {
		places = places[:len(places)-1]
	}
	if t.patient || len(places) == 1 {
		t.lockNext(places, nil)
		return
	}
	// Lock requests must not be resent: a duplicate could arrive after the transaction has ended.
	t.all(places, t.deadline(), t.carry, func(at *command.Place) (*command.Spec, [][]byte) { return t.lockOf(at, true) }, func(replies [][]byte) {
		t.locked(places, replies)
	})
}

// allowance returns the allowance that step replies are charged to, or nil once the call has been answered and returned
// to its client.
func (t *together) allowance() *command.Allowance {
	if t.answered {
		return nil
	}
	return t.call.Allowance()
}

// sendStep is a stepSender that charges the reply to the client's call.
func (t *together) carry(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	t.node.carryFor(t.allowance(), partition, spec, args, deadline, then)
}

// sendIdempotent is like sendStep, but retries; see Node.sendIdempotent.
func (t *together) insist(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	t.node.insistFor(t.allowance(), partition, spec, args, deadline, then)
}

// dryRun runs a script on unlocked copies of its keys to discover which other keys it needs. That is faster than
// discovering them with locks held.
func (t *together) scout() {
	t.all(t.plan.Places, t.deadline(), t.carry, t.plan.Glance, func(replies [][]byte) {
		for i, at := range t.plan.Places {
			if !t.plan.Locked(at, replies[i]) { // the error will recur in the real attempt
				t.begin()
				return
			}
		}
		t.compute(func([]*command.Place) {
			if t.plan.IsIncomplete() {
				t.scouted = t.isLate()
				t.bring()
				return
			}
			t.begin()
		})
	})
}

// compute executes the plan and passes the participants with writes to then. Commands that run on this node, such as
// scripts, may be slow. They must not block the shard or peer connection that delivered the last reply, and their time
// does not count towards deadlines.
func (t *together) compute(then func(doers []*command.Place)) {
	n := t.node
	if !t.plan.RunsHere() || n.opts.Driver != nil { // simulated time does not advance meanwhile
		then(t.plan.Act())
		return
	}
	go func() {
		watchdog := n.stalls.watch(nil)
		doers := t.plan.Act()
		watchdog.stop()
		then(doers)
	}()
}

// retryIfIncomplete reports whether a script needed keys outside the plan. If so, it restarts the transaction with
// those keys, or fails it if time has run out.
func (t *together) lacks() bool {
	if !t.plan.IsIncomplete() {
		return false
	}
	if t.isLate() {
		t.refuse(command.ClusterDown + " the script accesses too many undeclared keys: it was not executed")
	} else {
		t.bring()
	}
	return true
}

func (t *together) lockOf(at *command.Place, hurried bool) (*command.Spec, [][]byte) {
	return t.plan.Lock(at, &command.Lock{ID: t.id, Hurried: hurried, Overdraws: t.overdraws, Node: string(t.node.id)})
}

// lockNext locks the participants in order, waiting for each. replies holds the replies so far.
func (t *together) lockNext(places []*command.Place, replies [][]byte) {
	if len(replies) == len(places) {
		t.act()
		return
	}
	at := places[len(replies)]
	spec, args := t.lockOf(at, false)
	t.carry(at.Partition, spec, args, t.deadline(), func(reply []byte) {
		replies = append(replies, reply)
		if t.plan.Locked(at, reply) {
			t.lockNext(places, replies)
		} else {
			t.giveBack(places[:len(replies)], reply)
		}
	})
}

// onLockReplies handles the replies to lock requests that were sent in parallel.
func (t *together) locked(places []*command.Place, replies [][]byte) {
	for i, at := range places {
		if !t.plan.Locked(at, replies[i]) {
			t.giveBack(places, replies[i])
			return
		}
	}
	t.act()
}

// abort releases any locks on the participants after the failure reply why. Nothing has been written, and nothing will
// be under this transaction ID.
func (t *together) giveBack(places []*command.Place, why []byte) {
	t.release(places)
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
func (t *together) fail(why []byte) {
	switch {
	case is(why, command.ErrLocked):
		t.patient = true
		t.begin()
	case is(why, command.ErrHeld), is(why, command.ErrGivenUp), is(why, command.UnknownResult):
		t.again()
	default:
		t.answer(why)
	}
}

// isErrorKind reports whether reply is an error whose code is the first word of message.
func is(reply []byte, message string) bool {
	kind, _, _ := bytes.Cut([]byte(message), []byte(" "))
	return len(reply) > len(kind)+1 && reply[0] == '-' && bytes.HasPrefix(reply[1:], kind) && (reply[1+len(kind)] == ' ' || reply[1+len(kind)] == '\r')
}

// retryWithBackoff restarts the transaction after a delay, or fails it if time has run out.
func (t *together) again() {
	n := t.node
	if n.isStopping() || t.call.Client.HasLeft() || n.clock.Monotonic()+retryAfter.Nanoseconds() >= t.deadline() {
		t.refuse(command.ClusterDown + " timed out locking keys across partitions: the command was not executed")
		return
	}
	// Start with a short delay: a split takes a millisecond or two, while a backup pauses writes for longer.
	n.afterFunc(min(retryAfter, time.Millisecond<<min(t.tries, 10)), t.begin)
	t.tries++
}

// execute runs the commands once all required locks are held.
func (t *together) act() {
	if t.call.Spec.IsWrite() && !t.overdraws && t.plan.LacksMemory() {
		t.awaitOverdraft()
		return
	}
	t.compute(t.commit)
}

// commit applies the computed writes to the participants.
func (t *together) commit(doers []*command.Place) {
	switch {
	case t.plan.IsIncomplete():
		t.release(t.plan.Places)
		t.lacks()
	case len(doers) == 0:
		t.succeed()
		t.release(t.plan.Places)
	case len(doers) == 1 && !t.plan.IsDirect():
		t.withRoom(doers, func() { t.actIn(doers[0]) })
	default:
		t.withRoom(doers, t.decide)
	}
}

// commitSingle commits a transaction that writes to only one partition. The others were only read.
func (t *together) actIn(at *command.Place) {
	spec, args := t.plan.Finish(at, t.id)
	t.carry(at.Partition, spec, args, t.deadline(), func(reply []byte) {
		switch {
		case t.plan.Done(at, reply):
			t.succeed()
			t.release(t.plan.Places)
		case command.HasChanged(reply), is(reply, command.ErrHeld): // the lock was lost, or the partition has split
			t.giveBack(t.plan.Places, []byte("-"+command.ErrGivenUp))
		default:
			t.answer(reply)
			t.release(t.plan.Places)
		}
	})
}

func (t *together) decide() {
	decider := t.plan.Decider()
	spec, args := t.plan.Decide(t.id)
	t.carry(decider.Partition, spec, args, t.deadline(), func(reply []byte) {
		switch {
		case t.plan.Done(decider, reply):
			t.finish()
		case is(reply, command.UnknownResult):
			t.settle(reply)
		default:
			t.giveBack(t.plan.Places, reply)
		}
	})
}

// resolve asks the primary whether a commit with an unknown outcome took effect. If it did not, the primary records an
// abort, so that it never will.
func (t *together) settle(unknown []byte) {
	deadline := t.deadline()
	if t.isLate() {
		t.answer(unknown)
		deadline = t.clearing()
	}
	decider := t.plan.Decider()
	spec, args := command.Settle(t.id)
	t.node.insist(decider.Partition, spec, args, deadline, func(reply []byte) {
		switch {
		case string(reply) == ":0\r\n":
			t.giveBack(t.plan.Places, []byte("-"+command.ErrGivenUp))
		case string(reply) == ":1\r\n":
			t.lost = t.plan.IsMissed(decider)
			t.finish()
		case t.plan.Done(decider, reply):
			t.finish()
		default:
			t.answer(unknown)
		}
	})
}

// commitSecondaries applies a committed transaction to the remaining participants.
func (t *together) finish() {
	others, deadline := t.plan.Places[:len(t.plan.Places)-1], t.deadline()
	if t.isLate() {
		deadline = t.clearing()
	}
	t.all(others, deadline, t.insist, func(at *command.Place) (*command.Spec, [][]byte) { return t.plan.Finish(at, t.id) }, func(replies [][]byte) {
		whole := true
		for i, at := range others {
			switch {
			case t.plan.Done(at, replies[i]):
			case command.HasChanged(replies[i]): // another node has already applied it
				t.lost = t.lost || t.plan.IsMissed(at)
			default:
				t.lost, whole = t.lost || t.plan.IsMissed(at), false
			}
		}
		if t.lost {
			t.refuse(command.UnknownResult + " the command was executed, but a partition did not return its reply in time")
		} else {
			t.succeed()
		}
		if whole {
			t.node.together.forget(t.plan.Decider().Partition, command.DropWord, t.id)
		}
	})
}

// shareScripts makes this node's scripts and function libraries available to a store. It prefers a local leader as the
// source, because followers may lag.
func (n *Node) lendScripts(to *store.Store) {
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
	to.BorrowDocuments(from)
}

// deadline returns when the transaction times out. Time spent waiting for long commands does not count.
func (t *together) deadline() int64 { return t.due + t.node.stalls.elapsed() }

func (t *together) isLate() bool {
	return t.answered || t.node.clock.Monotonic()+retryAfter.Nanoseconds() >= t.deadline()
}

func (t *together) clearing() int64 { return t.node.clock.Monotonic() + clearingTime.Nanoseconds() }

// release unlocks the participants asynchronously.
func (t *together) release(places []*command.Place) {
	for _, at := range places {
		if t.plan.IsDirect() && at == t.plan.Decider() {
			continue
		}
		spec, args := t.plan.Release(at, t.id)
		t.node.insist(at.Partition, spec, args, t.clearing(), func([]byte) {})
	}
}

// succeed replies with the commands' result, and publishes the messages of commands that ran on this node.
func (t *together) succeed() {
	reply := t.plan.Reply()
	if len(t.plan.Messages) == 0 {
		t.answer(reply)
		return
	}
	if t.node.PublishAll(t.plan.Messages); !t.answered {
		t.answered = true
		t.releaseRoom()
		t.endOverdraft()
		t.node.afterDelivery(t.deadline(), func() {
			t.call.Complete(reply)
			t.done()
		})
	}
}

// answer completes the client's call, unless it is already complete.
func (t *together) answer(reply []byte) {
	if !t.answered {
		t.answered = true
		t.releaseRoom()
		t.endOverdraft()
		t.call.Out.Take(reply)
		t.call.Finish()
		t.done()
	}
}

func (t *together) refuse(message string) {
	var r command.Reply
	r.Error(message)
	t.answer(r.Buf)
}

// fanOut sends a command to each participant in parallel, and calls then with all replies.
func (t *together) all(places []*command.Place, deadline int64, send carrier, order func(*command.Place) (*command.Spec, [][]byte), then func(replies [][]byte)) {
	var mu sync.Mutex
	replies, left := make([][]byte, len(places)), len(places)
	for i, at := range places {
		spec, args := order(at)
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
