package txn

import (
	"maps"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

const (
	// smallWorkspace is the memory that a workspace may always use, and maxOverdraft the most that it may use with the node's overdraft.
	smallWorkspace = 256 << 10
	maxOverdraft   = 7 * command.MaxCopiedBytes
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
	if g.held.overdraft && m.Data > g.svc.budget.OverdraftLimit() && g.addsData() {
		g.awaitCapacity(m.Data) // a refusal would be final, and Growth does not include the running write yet
	}
	more := bytes - g.memory.Reserved()
	switch {
	case !g.svc.memory.tryExtend(&g.held.grant, m.Replicated):
		g.neededPermit = m.Replicated
		return false
	case m.Growth > growthWhenFull && g.addsData() && !g.awaitCapacity(m.Data):
		return false
	case more <= 0:
		return true
	case bytes <= smallWorkspace:
	case g.leavesRoomForOverdraft(more) && g.memory.TryOverdraw(more):
		return true
	case !g.held.overdraft || m.Data > maxOverdraft || m.Data+g.members[0].Allowance().Reserved() > g.svc.budget.OverdraftLimit():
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
func (g *commitGroup) awaitCapacity(bytes int64) (fits bool) {
	s := g.svc
	g.pauseWhile(func(now int64) bool {
		fits = bytes <= s.budget.Capacity()+s.ledger.Usage().Garbage/4*3
		return !fits && (now < s.recordsFreedAt.Load() || s.ledger.IsShrinking(now, g.now))
	})
	return fits
}

// awaitOthers delays a large overdraft while other clients hold much of the budget.
func (g *commitGroup) awaitOthers(more int64) {
	b, own := g.svc.budget, g.memory.Reserved()
	g.pauseWhile(func(int64) bool {
		return own+more > growthWhenFull && more > b.Available() && b.Used()-own > b.Capacity()/8
	})
}

// pauseWhile pauses an execution. A group does so for at most maxMemoryWait in total, because it may hold locks.
func (g *commitGroup) pauseWhile(isShort func(now int64) bool) {
	if !isShort(g.svc.rt.Clock.Monotonic()) {
		return
	}
	g.duringExecution(func() {
		g.admit(new(capacity.Delay), func(now int64, _ capacity.Urgency) (v capacity.Verdict) {
			if isShort(now) && g.waited < maxMemoryWait {
				v.Outcome, g.waited = capacity.Wait, g.waited+capacityRetry
				g.lane.credit.Add(capacityRetry)
			}
			return v
		})
	})
}

// makeRoom handles an execution that ran out of memory in member i. It tries fewer calls, then another strategy, and then it waits.
func (g *commitGroup) makeRoom(i int) {
	g.restart()
	g.cache = workspace.Cache{}
	g.memory.ReleaseAll()
	needed := g.neededPermit
	g.neededPermit = 0
	switch {
	case len(g.members) > 1:
		g.shrink(max(i, 1))
	case needed > 0 && g.learn(0, strategy.NoPermit):
		waited, granted := g.queueFor(claim{bytes: 2 * needed}) // the call had not finished
		if g.lane.credit.Add(waited); !granted {
			g.refuseMemory(errNoTurn)
		}
	case needed > 0 || !g.learn(0, strategy.NoWorkspace): // it has left
	case g.held.overdraft:
		g.refuseMemory(errNoWorkspace)
	default:
		waited, granted := g.queueFor(claim{overdraft: true})
		if g.members[0].txn.due.Extend(waited); !granted && !g.svc.rt.IsStopping() {
			g.refuseMemory(errNoWorkspace)
		}
	}
}

func (g *commitGroup) refuseMemory(message string) {
	g.svc.budget.CountRefusal()
	g.remove(0).txn.refuse(message)
}

// commitIfFits commits an execution once all participants have capacity for its writes.
func (g *commitGroup) commitIfFits(r *workspace.Result) {
	demands := g.demands(r)
	byBlock := g.svc.ledger.AllSpill() && deferStagedTrees(demands, r)
	defer g.releaseGrowth()
	switch v := g.reserveGrowth(demands, new(capacity.Delay)); {
	case v.Outcome == capacity.Refuse:
		g.refuseGrowth(g.svc.refusal(v))
	case v.Outcome == capacity.Wait:
		g.retry(twophase.Result{})
	case g.transfer(r, byBlock):
		g.creditWrites(r)
		g.commitResult(r)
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

// creditWrites gives a large commit as much extra time as a large command gets. The calls that wait in the lane get it too.
func (g *commitGroup) creditWrites(r *workspace.Result) {
	if bytes := r.Bytes(); bytes > smallWorkspace {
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
	if len(r.Transfers) > 0 && total+staged > command.MaxCopiedBytes {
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
	if !g.addsData() {
		return true
	}
	v := g.checkCommit(func() []uint32 { return slices.Collect(maps.Keys(r.Writes)) }, int64(r.Bytes()), new(capacity.Delay))
	if v.Outcome == capacity.Refuse {
		g.svc.budget.CountRefusal()
	}
	if v.Outcome != capacity.Admit {
		g.fail(g.svc.resultOf(v))
	}
	return v.Outcome == capacity.Admit
}
