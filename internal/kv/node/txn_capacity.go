package node

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/capacity"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Once a cross-partition transaction is decided, no participant can refuse its part. So the coordinator checks that all
// parts fit, between preparing and deciding.

// noKeys stands in for a partition without a replica on this node. It is never modified.
var noKeys = store.New(0)

// allowShrinking lets a script lock keys on a full node, where it may still delete. withCapacity refuses it if it adds data.
func (t *txn) allowShrinking() {
	if t.call.Spec.WhenFull == nil {
		return
	}
	a := t.node.admission
	now := a.clock.Monotonic()
	t.plan.SkipMemoryCheck = slices.ContainsFunc(t.plan.Participants, func(at *command.Participant) bool {
		return a.ledger.Check(now, capacity.Demand{Partition: at.Partition}, capacity.Urgency{Overdue: true}).Outcome == capacity.Refuse
	})
}

// withCapacity calls commit once all participants have capacity for their writes, or aborts the transaction.
func (t *txn) withCapacity(participants []*command.Participant, commit func()) {
	if t.call.Spec.Flags&command.DenyOOM == 0 {
		commit()
		return
	}
	var demands []capacity.Demand
	for _, at := range participants {
		st := noKeys
		if r := t.node.replica(at.Partition); r != nil {
			st = r.Store()
		}
		st.RLock()
		growth := t.plan.Growth(at, st)
		st.RUnlock()
		if growth > 0 { // otherwise the participant's own check is enough
			demands = append(demands, capacity.Demand{Partition: at.Partition, Growth: growth})
		}
	}
	if len(demands) == 0 {
		commit()
		return
	}
	a := t.node.admission
	now := a.clock.Monotonic()
	t.delay.Begin(now, a.clock.WallMillis(), t.deadline())
	switch v := a.ledger.ReserveTxn(now, demands, t.delay.Urgency(now)); {
	case v.Outcome == capacity.Admit:
		t.demands = demands
		commit()
	case v.Outcome == capacity.Refuse:
		t.release(t.plan.Participants)
		t.refuse(a.message(v))
	case t.isExpired() || t.node.isStopping():
		t.abort(t.plan.Participants, []byte("-"+command.ErrAborted))
	default:
		t.node.afterFunc(admissionRetry, func() { t.withCapacity(participants, commit) })
	}
}

// releaseCapacity releases the reservation made by withCapacity.
func (t *txn) releaseCapacity() {
	if t.demands != nil {
		t.node.admission.ledger.ReleaseTxn(t.demands)
		t.demands = nil
	}
}
