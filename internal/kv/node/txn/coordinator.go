package txn

import (
	"bytes"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
)

// largeCall is the size from which planning a call can take milliseconds.
const largeCall = 256 << 10

// txn is a call that spans partitions. It belongs to its own task, or to the group that runs it while it is in a lane.
type txn struct {
	driver
	call     *command.Call // the client's call; valid until answered
	answered bool
	isLarge  bool // see largeCall
	due      stall.Deadline

	facts    strategy.Facts
	strategy strategy.Strategy // of the current attempt

	plan          *twophase.Plan // of the current attempt
	avoidsWaiters bool           // see command.Lock
	delay         capacity.Delay // of all waits for the plan's commit
	conflicts     int            // that have kept it out of an epoch
}

// Start runs a call whose keys span partitions. deadline is monotonic.
func (s *Service) Start(c *command.Call, deadline int64) { s.newTxn(c, deadline).start() }

// StartPipeline is like Start for the calls of a pipeline that have been merged into a transaction. It fails with command.ErrLocked instead
// of waiting for another transaction, and with avoidsWaiters also if a client is blocked on one of the keys.
func (s *Service) StartPipeline(c *command.Call, deadline int64, avoidsWaiters bool) {
	t := s.newTxn(c, deadline)
	t.facts.Pipeline, t.avoidsWaiters = true, avoidsWaiters
	t.start()
}

// WrapUndeclared carries out strategy.Tentative. It returns the call to route in place of c, which first runs in the partition of its
// declared keys. If it needs other keys, that has no effect, and it starts again as a transaction.
func (s *Service) WrapUndeclared(c *command.Call, deadline int64) *command.Call {
	first := c.NewPart(c.Args)
	first.Client, first.Sequential, first.Cluster, first.Listener = c.Client, c.Sequential, c.Cluster, c.Listener
	first.Rerouted = c.Rerouted // otherwise another split would queue it behind c, which waits for it
	due := s.stalls.Deadline(stall.AnyPartition, deadline)
	first.OnComplete = func(first *command.Call) {
		if c.Spec.NeedsNonLocalKeys(first.Out.Buf) {
			s.Start(c, due.At())
			return
		}
		c.ReadAt, c.Rerouted, c.Out.Denials = first.ReadAt, first.Rerouted, first.Out.Denials
		c.Out.Take(first.Out.Buf)
		c.Finish()
	}
	return first
}

func (s *Service) newTxn(c *command.Call, deadline int64) *txn {
	t := &txn{call: c, due: s.stalls.Deadline(stall.AnyPartition, deadline)}
	t.svc, t.clients = s, t
	return t
}

func (t *txn) start() {
	s, c := t.svc, t.call
	if !c.Spec.IsListing() { // it counts once it needs locks
		s.stats.Calls.Add(1)
	}
	t.isLarge = batch.CommandSize(c.Args) >= largeCall
	s.idle.runInline(s.rt, func(task *task) {
		t.task = task
		t.offloadIfLarge()
		t.facts.Describe(c, s.router.Keys())
		t.facts.Spans, t.facts.Opaque = true, !t.facts.Pipeline && strategy.IsOpaque(c)
		if t.reserveLog() {
			t.run(task)
		}
	})
}

// run makes attempts until the call has been answered or handed on.
func (t *txn) run(task *task) {
	for t.task = task; t.attempt(); {
	}
}

// attempt runs the call with the strategy that fits what is known, and reports whether it needs another attempt. If it returns false,
// t may already belong to another goroutine.
func (t *txn) attempt() (again bool) {
	s, f := t.svc, &t.facts
	t.releaseGrowth()
	if t.call.IsAbandoned() {
		t.refuse(command.ErrAbandoned)
		return false
	}
	t.plan, t.denials = nil, nil
	f.Analyzed, f.CanShare = false, false
	f.Shape = twophase.Shape{}
	if t.call.OnStandby && s.mayBeStandby() { // it grants no locks
		f.Reads = 0
	}
	if t.strategy = strategy.Choose(f); t.strategy == strategy.Analyze {
		if again, ok := t.analyze(); !ok {
			return again
		}
		t.strategy = strategy.Choose(f)
	}
	switch t.strategy {
	case strategy.Read:
		f.Reads++
		return t.read()
	case strategy.Epoch:
		return t.share()
	case strategy.Plan, strategy.WaitingPlan, strategy.OrderedPlan:
		return t.runPlan()
	case strategy.Workspace, strategy.Exclusive:
		s.join(t)
	case strategy.Listing:
		spawn(s.rt, t.list)
	case strategy.Swap:
		spawn(s.rt, t.swap)
	case strategy.Stages:
		t.refuse(command.ErrLocked)
	default:
		t.refuse("ERR '" + t.call.Spec.FullName + "' cannot use keys of several partitions")
	}
	return false
}

// learn adds to the facts, and returns the strategy that follows from them.
func (t *txn) learn(l strategy.Lesson) strategy.Strategy {
	t.facts.Learned |= l
	return strategy.Choose(&t.facts)
}

// offloadIfLarge precedes a step whose cost grows with the call.
func (t *txn) offloadIfLarge() {
	if t.isLarge {
		t.task.offload(t.svc.stalls)
	}
}

// observer returns the observer of the client's call, or nil.
func (t *txn) observer() command.TxnObserver {
	o, _ := t.call.Observer.(command.TxnObserver)
	return o
}

func (t *txn) requester() *requester {
	if t.answered {
		return new(requester)
	}
	from := &requester{allowance: t.call.Allowance(), layoutChanges: t.call.Layout.Changes, onStandby: t.call.OnStandby}
	if o := t.observer(); o != nil {
		from.observers = []command.TxnObserver{o}
	}
	return from
}

// round makes a call that is large, or locks partitions in place of its many keys, count as a long command.
func (t *txn) round(from *requester, deadline int64, requests ...twophase.Request) []twophase.Result {
	if isBulk := !t.answered && t.facts.Atomic && t.facts.LocksPartitions; isBulk || t.isLarge {
		sentAt := t.svc.rt.Clock.Monotonic()
		from.onResult = func(_ twophase.Request, r twophase.Result) {
			if took := t.svc.since(sentAt); r.Status == twophase.OK && (isBulk || took >= shortHold) {
				t.svc.stalls.Report(took)
			}
		}
	}
	return t.exchange(from, deadline, requests...)
}

func (t *txn) deadline() int64 { return t.due.At() }

func (t *txn) latestDeadline() int64 {
	if t.answered {
		return 0
	}
	return t.due.At()
}

// complete publishes the messages of commands that ran on this node, and then replies.
func (t *txn) complete(o workspace.Outcome) {
	t.svc.hits.Add(uint64(o.Lookups.Hits))
	t.svc.misses.Add(uint64(o.Lookups.Misses))
	if !t.answered {
		t.call.Out.Denials = o.Denials
	}
	if len(o.Messages) == 0 {
		t.answer(o.Reply)
		return
	}
	if t.svc.publisher.PublishAll(o.Messages); !t.answered {
		t.detach()
		t.svc.publisher.AfterDelivery(t.due.At(), func() { t.call.Complete(o.Reply) })
	}
}

// answer completes the client's call, unless it is already complete.
func (t *txn) answer(reply []byte) {
	if !t.answered {
		t.detach()
		t.call.Out.Take(reply)
		t.call.Finish()
	}
}

// reject ends the call with the error of a step, unless its parts can do without the room that the transaction has lacked.
func (t *txn) reject(r twophase.Result) {
	switch {
	case t.answered:
	case r.Status == twophase.NoMemory && t.learn(strategy.NoMemory) == strategy.Separately,
		r.Status == twophase.NoDisk && t.learn(strategy.NoDisk) == strategy.Separately:
		t.runSeparately()
	default:
		t.answer(bytes.Clone(r.Reply)) // the calls of a group share it
	}
}

func (t *txn) refuse(message string) { t.reject(twophase.Refusal(message)) }

// answerChanged tells the client that a watched key has changed.
func (t *txn) answerChanged() {
	null := command.Reply{Proto: t.call.Out.Proto}
	null.NullArray()
	t.answer(null.Buf)
}

// runSeparately returns a call that has had no effect to the router, without its request for atomicity.
func (t *txn) runSeparately() {
	t.detach()
	t.renewDeadline()
	t.call.Atomic = false
	t.svc.router.Start(t.call, t.due.At())
}

// renewDeadline gives the transaction at least the time of a new call.
func (t *txn) renewDeadline() {
	s := t.svc
	t.due.Extend(max(0, s.rt.CallTimeout-time.Duration(t.due.At()-s.rt.Clock.Monotonic())))
}

// detach releases what the transaction has reserved for the client's call, which is about to be completed or handed on.
func (t *txn) detach() {
	t.answered = true
	t.releaseMemory()
}
