package txn

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
)

// No participant can refuse its part of a transaction that has committed, so the coordinator makes sure beforehand that everything fits.
// Whatever it lacks, it waits for in queueFor.

// holdings is what a transaction has reserved.
type holdings struct {
	grant
	growth []capacity.Demand // in the ledger, for the current attempt
	logged int64             // in the ledger, on the volumes
}

// queueFor waits in the node's memoryQueue, and returns how long that took.
func (d *driver) queueFor(c claim) (waited time.Duration, granted bool) {
	since := d.svc.rt.Clock.Monotonic()
	d.task.await(func(done func()) {
		d.svc.memory.await(&d.held.grant, c, func(ok bool) {
			granted = ok
			done()
		})
	})
	return d.svc.since(since), granted
}

// admit asks until the verdict is not to wait, or time has run out. The ledger turns a wait into a verdict once the delay is overdue.
// ask must not block.
func (d *driver) admit(delay *capacity.Delay, ask func(now int64, u capacity.Urgency) capacity.Verdict) (v capacity.Verdict) {
	isDecided := func(now int64) bool {
		deadline := d.clients.deadline()
		delay.Begin(now, d.svc.rt.Time.WallMillis(), deadline)
		v = ask(now, delay.Urgency(now))
		return v.Outcome != capacity.Wait || !d.svc.canRetry(deadline)
	}
	if !isDecided(d.svc.rt.Clock.Monotonic()) {
		d.queueFor(claim{isDecided: isDecided})
	}
	return v
}

// reserve reserves what writes add to their partitions. If they are admitted, the caller must release them in the ledger.
func (d *driver) reserve(demands []capacity.Demand, delay *capacity.Delay) capacity.Verdict {
	if len(demands) == 0 {
		return capacity.Verdict{}
	}
	return d.admit(delay, func(now int64, u capacity.Urgency) capacity.Verdict { return d.svc.ledger.ReserveTxn(now, demands, u) })
}

// reserveGrowth is like reserve, but the reservation lasts until releaseGrowth.
func (d *driver) reserveGrowth(demands []capacity.Demand, delay *capacity.Delay) capacity.Verdict {
	v := d.reserve(demands, delay)
	if v.Outcome == capacity.Admit {
		d.held.growth = demands
	}
	return v
}

func (d *driver) releaseGrowth() {
	if len(d.held.growth) > 0 {
		d.svc.ledger.ReleaseTxn(d.held.growth)
		d.held.growth = nil
	}
}

// checkCommit decides whether a commit that adds data is too large for a replica, even on its own. Only one that has the turn can be.
func (d *driver) checkCommit(partitions func() []uint32, bytes int64, delay *capacity.Delay) capacity.Verdict {
	if !d.held.turn || bytes <= growthWhenFull {
		return capacity.Verdict{}
	}
	all := partitions()
	return d.admit(delay, func(now int64, u capacity.Urgency) capacity.Verdict {
		return d.svc.ledger.CheckCommit(now, all, bytes, u)
	})
}

// releaseMemory releases all holdings.
func (d *driver) releaseMemory() {
	if d.releaseGrowth(); d.held.logged > 0 {
		d.svc.ledger.ReleaseTxnLog(d.held.logged)
		d.held.logged = 0
	}
	d.svc.memory.release(&d.held.grant)
}

// resultOf returns the result that stands for a verdict other than capacity.Admit.
func (s *Service) resultOf(v capacity.Verdict) twophase.Result {
	switch {
	case v.Outcome == capacity.Refuse:
		return twophase.Refusal(s.refusal(v))
	case s.rt.IsStopping():
		return twophase.Refusal(command.ClusterDown + " this node is stopping: the command was not executed")
	}
	return twophase.Result{Status: twophase.Interrupted}
}
