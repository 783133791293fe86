package txn

import (
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// noKeys stands in for a partition without a replica on this node. It is never modified.
var noKeys = state.NewStore(store.New(0))

// reserveLog waits until the volumes have space for the log entries of a large write, even a delete, or else ends the call. It could
// otherwise fill a volume and block the log. It must also fit in a cache, because its locks already cause evictions.
func (t *txn) reserveLog() bool {
	s, size := t.svc, int64(batch.CommandSize(t.call.Args))
	if size <= capacity.SmallWrite || !t.facts.Writes {
		return true
	}
	partitions, payloads := s.declaredPartitions(t.call), t.payloads()
	v := t.admit(new(capacity.Delay), func(now int64, u capacity.Urgency) capacity.Verdict {
		if v := s.ledger.CheckFit(now, payloads, u); v.Outcome != capacity.Admit {
			return v
		}
		return s.ledger.ReserveTxnLog(now, partitions, size, u)
	})
	if v.Outcome != capacity.Admit {
		again := t.abort(s.resultOf(v))
		return again && t.reserveLog()
	}
	t.held.logged = size
	return true
}

// payloads returns what the call's arguments add to each partition. It omits scripts, whose writes are measured when they run.
func (t *txn) payloads() (demands []capacity.Demand) {
	if !t.call.NeedsCapacity() || t.call.Spec.WhenFull != nil {
		return nil
	}
	keys, net := t.svc.router.Keys(), map[uint32]int64{}
	for _, p := range t.call.Payloads() {
		if p.Key != nil {
			partition := keys.Partition(keys.Slot(p.Key))
			t.localState(partition).View(func(st *store.Store) { net[partition] += p.Net(st) })
		}
	}
	for partition, bytes := range net {
		demands = append(demands, capacity.Demand{Partition: partition, Net: bytes})
	}
	return demands
}

// localState returns this node's replica of a partition, or noKeys.
func (t *txn) localState(partition uint32) *state.Store {
	if r := t.svc.replicas.Get(partition); r != nil {
		return r.State()
	}
	return noKeys
}

// obtainPermit makes sure that the replicas have memory for the commit of a plan. If ok is false, the attempt has ended.
func (t *txn) obtainPermit() (again, ok bool) {
	s, size := t.svc, int64(batch.CommandSize(t.call.Args))
	switch {
	case !t.facts.Writes:
	case !s.memory.tryExtend(&t.held.grant, capacity.CommitCopies*size):
		if t.facts.Pipeline {
			t.learn(strategy.Conflict)
			return true, false
		}
		t.plan = nil
		waited, granted := t.queueFor(claim{bytes: capacity.CommitCopies * size})
		if t.due.Extend(waited); !granted {
			t.refuseCommit(errNoTurn)
		}
		return granted, false
	case t.call.NeedsCapacity() || t.facts.Atomic: // a transaction that only deletes is never refused
		switch v := t.checkCommit(func() []uint32 { return s.declaredPartitions(t.call) }, size, &t.delay); v.Outcome {
		case capacity.Refuse:
			t.refuseCommit(s.refusal(v))
			return false, false
		case capacity.Wait:
			return t.abort(s.resultOf(v)), false
		}
	}
	return false, true
}

// refuseCommit handles a write whose commit does not fit into the memory of the replicas.
func (t *txn) refuseCommit(message string) {
	if t.learn(strategy.NoCommit) == strategy.Separately {
		t.runSeparately()
		return
	}
	t.svc.budget.CountRefusal()
	t.refuse(message)
}

// awaitOverdraft ends an attempt whose reads did not fit into the budget. The next one may overdraw it.
func (t *txn) awaitOverdraft() (again bool) {
	t.release()
	t.plan = nil
	t.call.Allowance().Restart()
	waited, granted := t.queueFor(claim{overdraft: true})
	t.due.Extend(waited + peer.TransferTime(command.MaxCopiedBytes))
	if granted && !t.svc.rt.IsStopping() && !t.call.Client.IsDisconnected() {
		return true
	}
	t.svc.budget.CountRefusal()
	t.refuse("OOM timed out waiting for memory to copy keys from several partitions: the command was not executed; " +
		"try again, or give the keys a common {hash tag}")
	return false
}

// demands returns the growth that needs admission. For a participant that does not grow, its own check is enough.
func (t *txn) demands(writers []*twophase.Participant) (demands []capacity.Demand) {
	if !t.call.NeedsCapacity() {
		return nil
	}
	for _, at := range writers {
		var growth int64
		cold := t.localState(at.Partition).Peek(func(st *store.Store) { growth = t.plan.Growth(at, st) })
		if growth += cold; growth > 0 {
			demands = append(demands, capacity.Demand{Partition: at.Partition, Growth: growth})
		}
	}
	return demands
}
