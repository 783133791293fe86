package txn

import (
	"maps"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Once a cross-partition transaction is decided, no participant can refuse its part. So the coordinator checks that all
// parts fit, between preparing and deciding.

// capacityRetry is the interval at which a transaction that waits for capacity checks again.
const capacityRetry = 10 * time.Millisecond

// noKeys stands in for a partition without a replica on this node. It is never modified.
var noKeys = state.NewStore(store.New(0))

// beginIfLogFits begins a large transaction, even a delete, only once the volumes have space for its log entries. Otherwise it
// could fill a volume and block the log. It must also fit in a cache, because its locks already cause evictions.
func (t *txn) beginIfLogFits() {
	if size := int64(command.CommandSize(t.call.Args)); size > capacity.SmallWrite && t.call.Spec.IsWrite() {
		t.awaitLogSpace(t.svc.declaredPartitions(t.call), size)
	} else {
		t.begin()
	}
}

func (t *txn) awaitLogSpace(partitions []uint32, size int64) {
	s := t.svc
	now := s.rt.Clock.Monotonic()
	t.delay.Begin(now, s.rt.Time.WallMillis(), t.deadline.At())
	v := s.ledger.CheckFit(now, t.payloads(), t.delay.Urgency(now))
	if v.Outcome == capacity.Admit {
		v = s.ledger.ReserveTxnLog(now, partitions, size, t.delay.Urgency(now))
	}
	switch {
	case v.Outcome == capacity.Admit:
		t.logged, t.delay = size, capacity.Delay{}
		t.begin()
	case v.Outcome == capacity.Refuse:
		t.refuse(s.refusal(v))
	case s.rt.IsStopping():
		t.refuse(command.ClusterDown + " this node is stopping: the command was not executed")
	default:
		s.rt.AfterFunc(capacityRetry, func() { t.awaitLogSpace(partitions, size) })
	}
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

// hasPermit reports whether the replicas have memory for the commit of a plan. If not, the transaction begins again later, or fails.
func (t *txn) hasPermit() bool {
	s, size := t.svc, int64(command.CommandSize(t.call.Args))
	switch {
	case !t.call.Spec.IsWrite():
		return true
	case s.commits.tryExtend(&t.permit, capacity.CommitCopies*size):
		return !t.permit.turn || t.fitsReplicas(size)
	case t.call.WithoutLocks: // the pipeline runs in stages instead
		t.refuse(command.ErrLocked)
		return false
	}
	since := s.rt.Clock.Monotonic()
	s.commits.await(&t.permit, capacity.CommitCopies*size, func(granted bool) {
		if t.deadline.Extend(s.since(since)); granted {
			t.begin()
			return
		}
		t.refuseCommit(errNoTurn)
	})
	return false
}

// fitsReplicas is the part of hasPermit for a plan that has the turn. A transaction that only deletes is never refused.
func (t *txn) fitsReplicas(size int64) bool {
	if !t.call.NeedsCapacity() && !t.call.Atomic {
		return true
	}
	s := t.svc
	switch v := s.checkCommit(s.declaredPartitions(t.call), size, &t.delay, t.deadline.At()); v.Outcome {
	case capacity.Admit:
		return true
	case capacity.Wait:
		s.rt.AfterFunc(capacityRetry, t.begin)
	default:
		t.refuseCommit(s.refusal(v))
	}
	return false
}

// declaredPartitions returns the partitions of a call's declared keys.
func (s *Service) declaredPartitions(c *command.Call) []uint32 {
	keys, found := s.router.Keys(), map[uint32]bool{}
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		found[keys.Partition(keys.Slot(key))] = true
		return false
	})
	return slices.Sorted(maps.Keys(found))
}

// Refusal returns the error reply for a call that would add data to a full partition, or "".
func (s *Service) Refusal(c *command.Call) string {
	if !c.NeedsCapacity() {
		return ""
	}
	if v := s.checkFull(s.declaredPartitions(c)); v.Outcome == capacity.Refuse {
		return s.refusal(v)
	}
	return ""
}

// checkFull returns the worst refusal that a small write to one of the partitions would get, or else the zero Verdict.
func (s *Service) checkFull(partitions []uint32) (worst capacity.Verdict) {
	now, urgency := s.rt.Clock.Monotonic(), capacity.Urgency{Since: s.rt.Time.WallMillis()}
	for _, p := range partitions {
		if v := s.ledger.Check(now, capacity.Demand{Partition: p}, urgency); v.Outcome == capacity.Refuse && !worst.IsFarOverLimit() {
			worst = v
		}
	}
	return worst
}

// fullTransaction is Refusal for a transaction that can run on a full node, because only its scripts may add data.
func (s *Service) fullTransaction(c *command.Call) string {
	if !c.NeedsCapacity() || c.Spec.Program == nil || !c.Spec.RunsWhenFull(c.Args) {
		return ""
	}
	return s.Refusal(c)
}

// releaseLog releases the reservation made by beginIfLogFits.
func (t *txn) releaseLog() {
	if t.logged > 0 {
		t.svc.ledger.ReleaseTxnLog(t.logged)
		t.logged = 0
	}
}

// allowShrinking lets a script lock keys on a full node, where it may still delete. withCapacity refuses it if it adds data.
func (t *txn) allowShrinking() {
	if t.call.Spec.WhenFull == nil {
		return
	}
	now := t.svc.rt.Clock.Monotonic()
	t.plan.SkipMemoryCheck = slices.ContainsFunc(t.plan.Participants, func(at *twophase.Participant) bool {
		return t.svc.ledger.Check(now, capacity.Demand{Partition: at.Partition}, capacity.Urgency{Overdue: true}).Outcome == capacity.Refuse
	})
}

// withCapacity calls commit once all participants have capacity for their writes, or aborts the transaction.
func (t *txn) withCapacity(participants []*twophase.Participant, commit func()) {
	if !t.call.NeedsCapacity() {
		commit()
		return
	}
	var demands []capacity.Demand
	for _, at := range participants {
		var growth int64
		cold := t.localState(at.Partition).Peek(func(st *store.Store) { growth = t.plan.Growth(at, st) })
		growth += cold
		if growth > 0 { // otherwise the participant's own check is enough
			demands = append(demands, capacity.Demand{Partition: at.Partition, Growth: growth})
		}
	}
	if len(demands) == 0 {
		commit()
		return
	}
	now := t.svc.rt.Clock.Monotonic()
	t.delay.Begin(now, t.svc.rt.Time.WallMillis(), t.deadline.At())
	switch v := t.svc.ledger.ReserveTxn(now, demands, t.delay.Urgency(now)); {
	case v.Outcome == capacity.Admit:
		t.demands = demands
		commit()
	case v.Outcome == capacity.Refuse:
		t.release(t.plan.Participants)
		t.refuse(t.svc.refusal(v))
	case t.isExpired() || t.svc.rt.IsStopping():
		t.abort(t.plan.Participants, []byte("-"+command.ErrAborted))
	default:
		t.svc.rt.AfterFunc(capacityRetry, func() { t.withCapacity(participants, commit) })
	}
}

// releaseCapacity releases the reservation made by withCapacity.
func (t *txn) releaseCapacity() {
	if t.demands != nil {
		t.svc.ledger.ReleaseTxn(t.demands)
		t.demands = nil
	}
}
