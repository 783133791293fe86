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

// clearingTime is for how long a node tries to clear away what is left of a transaction. Then others do it.
const clearingTime = 2 * time.Second

// together leads a call whose keys lie in several partitions. What it does and why is told in
// command/together.go:
//
//	begin ──> lock ──> act ──> decide ──> finish ──> the reply
//	  ^        │        │        └──> settle, if nobody said what became of it
//	  └────────┴────────┘ again, if others were in the way
//
// One step follows the other, each on the goroutine that has brought the last answer to the one before.
type together struct {
	node     *Node
	call     *command.Call // the client's, until it is answered
	answered bool
	due      int64               // the deadline, less the time that long commands had taken when the call began; see deadline
	done     func()              // called when the client is answered
	patient  bool                // ask for one lock after the other
	scouted  bool                // see scout
	views    int                 // how often it was tried without locks
	tries    int                 // how often others were in the way
	reached  [][]byte            // keys that a script needs without naming them, as far as they are known; nil: none
	listed   map[string]struct{} // patterns whose keys are among them

	inquiries command.Inquiries // that scripts have made

	now    int64  // what the commands take for the time, and for their random number: a script that makes
	random uint64 // names of keys out of them makes the same ones again
	id     []byte
	plan   *command.Plan
	lost   bool // a reply that the client should have

	delay   capacity.Delay    // see withRoom
	demands []capacity.Demand // reserved in the ledger

	overdraws bool // it holds the node's overdraft
}

// startTogether starts such a call.
func (n *Node) startTogether(b *batch, c *command.Call, deadline int64) {
	t := &together{node: n, call: c, due: deadline - n.stalls.elapsed(), done: func() {}}
	if c.Spec.IsWrite() {
		t.done = b.noteWide(c)
	}
	t.begin()
}

// reaching returns the call that takes the place of one that may need keys which it does not name: it runs where its keys are. If it needs others,
// it has done nothing, and runs again where they are brought together.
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
			t.reached = [][]byte{{}} // it has to begin somewhere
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
		reads.Expect(t.reached) // a script that needs any other key makes the transaction begin again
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
	// What locks must not be sent twice: the second one could come when all is over.
	t.all(places, t.deadline(), t.carry, func(at *command.Place) (*command.Spec, [][]byte) { return t.lockOf(at, true) }, func(replies [][]byte) {
		t.locked(places, replies)
	})
}

// allowance returns what the replies to the steps are charged to. After the answer the call belongs to its client again.
func (t *together) allowance() *command.Allowance {
	if t.answered {
		return nil
	}
	return t.call.Allowance()
}

// carry is a carrier.
func (t *together) carry(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	t.node.carryFor(t.allowance(), partition, spec, args, deadline, then)
}

// insist is a carrier; see Node.insist.
func (t *together) insist(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	t.node.insistFor(t.allowance(), partition, spec, args, deadline, then)
}

// scout runs a script on what its keys hold, to find out which others it needs. That is quicker than to do so
// when all are locked.
func (t *together) scout() {
	t.all(t.plan.Places, t.deadline(), t.carry, t.plan.Glance, func(replies [][]byte) {
		for i, at := range t.plan.Places {
			if !t.plan.Locked(at, replies[i]) { // it will show again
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

// compute calls Plan.Act and passes the result on. Commands that run on this node, such as scripts, may take long. They must
// not block the shard or peer connection that delivered the last reply, and their time does not count towards deadlines.
func (t *together) compute(then func(doers []*command.Place)) {
	n := t.node
	if !t.plan.RunsHere() || n.opts.Driver != nil { // simulated time stands still meanwhile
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

// lacks tells whether a script needs keys that were not brought together. Then it begins again, with them.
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

// lockNext locks places in their order, waiting for each. replies are those so far.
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

// locked takes the answers of all places that were asked at once.
func (t *together) locked(places []*command.Place, replies [][]byte) {
	for i, at := range places {
		if !t.plan.Locked(at, replies[i]) {
			t.giveBack(places, replies[i])
			return
		}
	}
	t.act()
}

// giveBack unlocks places, some of which may be locked, because of an answer that was none to go on with.
// Nothing has been changed, and with this ID nothing will be.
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

// is tells whether a reply is an error of the kind that a message has.
func is(reply []byte, message string) bool {
	kind, _, _ := bytes.Cut([]byte(message), []byte(" "))
	return len(reply) > len(kind)+1 && reply[0] == '-' && bytes.HasPrefix(reply[1:], kind) && (reply[1+len(kind)] == ' ' || reply[1+len(kind)] == '\r')
}

// again begins anew after a while.
func (t *together) again() {
	n := t.node
	if n.isStopping() || t.call.Client.HasLeft() || n.clock.Monotonic()+retryAfter.Nanoseconds() >= t.deadline() {
		t.refuse(command.ClusterDown + " timed out locking keys across partitions: the command was not executed")
		return
	}
	// A split is over in a millisecond or two, a backup holds writes for longer.
	n.afterFunc(min(retryAfter, time.Millisecond<<min(t.tries, 10)), t.begin)
	t.tries++
}

// act does what is to be done, now that all is locked that has to be.
func (t *together) act() {
	if t.call.Spec.IsWrite() && !t.overdraws && t.plan.LacksMemory() {
		t.awaitOverdraft()
		return
	}
	t.compute(t.commit)
}

// commit has the partitions apply what was computed.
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

// actIn has one partition do all there is to do. The others have only been looked at.
func (t *together) actIn(at *command.Place) {
	spec, args := t.plan.Finish(at, t.id)
	t.carry(at.Partition, spec, args, t.deadline(), func(reply []byte) {
		switch {
		case t.plan.Done(at, reply):
			t.succeed()
			t.release(t.plan.Places)
		case command.HasChanged(reply), is(reply, command.ErrHeld): // the lock was gone, or the partition has split since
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

// settle finds out what became of a decision, or sees to it that there will be none.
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

// finish has the other partitions do their part of what is decided.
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
			case command.HasChanged(replies[i]): // somebody else has had it do so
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

// lendScripts gives a store the scripts and libraries that this node knows: those of a partition that it leads, as
// others may be a moment behind.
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

// release unlocks places. Nobody waits for it.
func (t *together) release(places []*command.Place) {
	for _, at := range places {
		if t.plan.IsDirect() && at == t.plan.Decider() {
			continue
		}
		spec, args := t.plan.Release(at, t.id)
		t.node.insist(at.Partition, spec, args, t.clearing(), func([]byte) {})
	}
}

// succeed answers what the commands have, and sends the messages of those that ran here.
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

// answer completes the client's call, once.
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

// all sends a command to each place, and calls then with their answers when all are there.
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
