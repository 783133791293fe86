package txn

import (
	"maps"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

const (
	// smallWorkspace is the memory that a workspace may always use, and maxOverdraft the most that it may use with the node's overdraft.
	smallWorkspace = 256 << 10
	maxOverdraft   = 7 * command.MaxGatheredBytes
	// growthWhenFull is what a script may add to a full node after its first write, as in a single partition.
	growthWhenFull = 4 << 20
	// maxMemoryWait is well below abandonedTxnTimeout. recordLifetime is how long a commit record usually outlives its transaction.
	maxMemoryWait  = 2 * time.Second
	recordLifetime = 500 * time.Millisecond

	errNoWorkspace = "OOM not enough memory for the data that the command reads or writes: it was not executed; " +
		"try again, use less data in one call, or declare all keys and give them a common {hash tag}"
)

// Reserve implements workspace.Cluster.
//
// The overdraft lets a full node read and delete. A workspace that adds more than growthWhenFull must fit into the budget.
func (g *commitGroup) Reserve(m workspace.Memory) bool {
	bytes := m.Data + m.Script
	if m.Data > smallWorkspace && !g.writes() {
		bytes += 2 * m.Data // commands such as ZUNION build tables of all elements; for a write, Data includes the result
	}
	more := bytes - g.memory.Reserved()
	switch {
	case !g.svc.commits.tryExtend(&g.permit, m.Replicated):
		g.neededPermit = m.Replicated
		return false
	case m.Growth > growthWhenFull && g.addsData() && !g.awaitCapacity(m.Data):
		return false
	case more <= 0:
		return true
	case bytes <= smallWorkspace:
	case g.leavesRoomForOverdraft(more) && g.memory.TryOverdraw(more):
		return true
	case !g.overdraws || m.Data > maxOverdraft || m.Data+g.members[0].Allowance().Reserved() > g.svc.budget.OverdraftLimit():
		return false
	default:
		g.awaitOthers(more)
	}
	g.memory.Force(more)
	return true
}

// leavesRoomForOverdraft reports whether a workspace may grow without the node's overdraft. Large workspaces share only half of the
// budget, because the one with the overdraft comes on top of them, and so does the garbage of those that had to stop.
func (g *commitGroup) leavesRoomForOverdraft(more int64) bool {
	b, own := g.svc.budget, g.memory.Reserved()
	return own+more <= growthWhenFull || b.Used()+more <= b.Capacity()/2 || b.Used()-own <= b.Capacity()/8
}

func (g *commitGroup) writes() bool {
	return slices.ContainsFunc(g.members, func(m *member) bool { return m.Spec.IsWrite() })
}

func (g *commitGroup) addsData() bool {
	return slices.ContainsFunc(g.members, func(m *member) bool { return m.NeedsCapacity() })
}

// awaitCapacity reports whether the whole budget could hold bytes. Garbage, expired keys and recent commit records do not
// cause a refusal.
func (g *commitGroup) awaitCapacity(bytes int64) bool {
	s := g.svc
	for bytes > s.budget.Capacity()+s.ledger.Usage().Garbage/4*3 {
		now := s.rt.Clock.Monotonic()
		if now >= s.recordsFreedAt.Load() && !s.ledger.IsShrinking(now, g.now) || !g.awaitMemory() {
			return false
		}
	}
	return true
}

// awaitOthers delays a large overdraft while other clients hold much of the budget.
func (g *commitGroup) awaitOthers(more int64) {
	for b, own := g.svc.budget, g.memory.Reserved(); own+more > growthWhenFull; {
		if more <= b.Available() || b.Used()-own <= b.Capacity()/8 || !g.awaitMemory() {
			return
		}
	}
}

// awaitMemory pauses an execution briefly. It returns false once the group has waited for maxMemoryWait, because it may hold locks.
func (g *commitGroup) awaitMemory() bool {
	if g.waited >= maxMemoryWait {
		return false
	}
	g.waited += capacityRetry
	g.lane.credit.Add(capacityRetry)
	g.duringExecution(func() { g.task.sleep(capacityRetry) })
	return true
}

// makeRoom handles an execution that ran out of memory in member i. It tries fewer calls, then a plan, a permit or the overdraft.
func (g *commitGroup) makeRoom(i int) {
	g.restart()
	g.cache = workspace.Cache{}
	g.memory.ReleaseAll()
	needed := g.neededPermit
	g.neededPermit = 0
	switch m := g.members[0]; {
	case len(g.members) > 1:
		g.shrink(max(i, 1))
	case m.Atomic, m.Spec.ChecksAllKeys, m.txn.isContendedRead(): // a plan copies nothing
		g.runAsPlan(0)
	case needed > 0:
		if !g.awaitPermit(2 * needed) { // the call had not finished
			g.svc.budget.CountRefusal()
			g.remove(0).txn.refuse(errNoTurn)
		}
	case m.txn.planSuffices:
		g.runAsPlan(0)
	case g.overdraws || !g.awaitOverdraft(m):
		g.svc.budget.CountRefusal()
		g.remove(0).txn.refuse(errNoWorkspace)
	}
}

// awaitPermit waits for a permit that covers bytes. The time does not count towards the deadlines of the lane's calls.
func (g *commitGroup) awaitPermit(bytes int64) (granted bool) {
	since := g.svc.rt.Clock.Monotonic()
	g.task.await(func(done func()) {
		g.svc.commits.await(&g.permit, bytes, func(ok bool) {
			granted = ok
			done()
		})
	})
	g.lane.credit.Add(g.svc.since(since))
	return granted
}

// awaitOverdraft waits for the node's overdraft, and reports whether that took no longer than a client waits for memory.
func (g *commitGroup) awaitOverdraft(m *member) bool {
	since := g.svc.rt.Clock.Monotonic()
	g.svc.commits.release(&g.permit)
	g.task.await(g.svc.overdraft.acquire)
	waited := g.svc.since(since)
	g.overdraws = true
	m.txn.deadline.Extend(waited)
	return waited <= budget.MaxWait
}

// commitIfFits commits an execution once all participants have capacity for its writes; see txn.withCapacity.
func (g *commitGroup) commitIfFits(r *workspace.Result) {
	demands := g.demands(r)
	byBlock := g.svc.ledger.AllSpill() && deferStagedTrees(demands, r)
	switch v := g.reserveCapacity(demands); v.Outcome {
	case capacity.Admit:
		if len(demands) > 0 {
			defer g.svc.ledger.ReleaseTxn(demands)
		}
		if g.transfer(r, demands, byBlock) {
			g.creditWrites(r)
			g.commit(r)
		}
	case capacity.Refuse:
		g.refuseGrowth(g.svc.refusal(v))
	default:
		g.backOff(nil)
	}
}

// deferStagedTrees leaves only the start of the large collections in the demands, and reports whether that has changed any. With tiering
// they need not fit in memory, so the rest is admitted as it is sent.
func deferStagedTrees(demands []capacity.Demand, r *workspace.Result) (deferred bool) {
	for i, d := range demands {
		if rest := min(r.StagedTrees[d.Partition], d.Growth) - workspace.DefaultBlockBytes; rest > 0 {
			demands[i].Growth, deferred = d.Growth-rest, true
		}
	}
	return deferred
}

// reserveCapacity waits until the ledger admits or refuses the demands, or time runs out, and returns the last verdict.
func (g *commitGroup) reserveCapacity(demands []capacity.Demand) capacity.Verdict {
	s := g.svc
	var delay capacity.Delay
	for len(demands) > 0 {
		now := s.rt.Clock.Monotonic()
		delay.Begin(now, s.rt.Time.WallMillis(), g.deadline())
		v := s.ledger.ReserveTxn(now, demands, delay.Urgency(now))
		if v.Outcome == capacity.Admit || v.Outcome == capacity.Refuse || !s.canRetry(g.deadline()) {
			return v
		}
		g.task.sleep(capacityRetry)
	}
	return capacity.Verdict{Outcome: capacity.Admit}
}

// creditWrites gives a large commit as much extra time as a large command gets. The calls that wait in the lane get it too.
func (g *commitGroup) creditWrites(r *workspace.Result) {
	bytes := 0
	for _, commands := range r.Writes {
		bytes += len(commands)
	}
	if bytes > smallWorkspace {
		g.lane.credit.Add(peer.TransferTime(bytes))
	}
}

// demands returns the growth that needs admission.
func (g *commitGroup) demands(r *workspace.Result) (demands []capacity.Demand) {
	var total, staged int64
	for _, p := range slices.Sorted(maps.Keys(r.Growth)) {
		if growth := max(r.Growth[p], 0); growth+r.Staged[p] > 0 {
			demands = append(demands, capacity.Demand{Partition: p, Growth: growth + r.Staged[p]})
			total, staged = total+growth, staged+r.Staged[p]
		}
	}
	if len(r.Transfers) > 0 && total+staged > command.MaxGatheredBytes {
		return demands // even RENAME needs room for a second copy until it commits
	}
	if total <= growthWhenFull && !slices.ContainsFunc(g.members, (*member).needsRoom) || !g.addsData() {
		return nil
	}
	return demands
}

// fitsReplicas reports whether all replicas could hold the commit of an execution, and fails it otherwise. Reserve has checked only
// this node's budget, and other nodes may have less.
func (g *commitGroup) fitsReplicas(r *workspace.Result) bool {
	if !g.permit.turn || !g.addsData() {
		return true
	}
	bytes := int64(0)
	for _, commands := range r.Writes {
		bytes += int64(len(commands))
	}
	for delay := new(capacity.Delay); ; g.task.sleep(capacityRetry) {
		switch v := g.svc.checkCommit(slices.Collect(maps.Keys(r.Writes)), bytes, delay, g.deadline()); v.Outcome {
		case capacity.Admit:
			return true
		case capacity.Refuse:
			g.svc.budget.CountRefusal()
			g.fail([]byte("-" + g.svc.refusal(v) + "\r\n"))
			return false
		}
	}
}
