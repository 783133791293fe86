package txn

import (
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// needsWorkspace reports whether a plan cannot know enough about a call in advance: which keys its scripts use, whether what they add
// fits, or what a SWAPDB that StartSwap has not taken leaves for the other commands.
func needsWorkspace(c *command.Call) bool {
	if c.Spec.MayAccessUndeclared || c.Spec.IsDeferrable(c.Args) {
		return true
	}
	if !c.Spec.NodeCoordinated {
		return false
	}
	_, commands, _ := c.Commands()
	return slices.ContainsFunc(commands, func(c *command.Call) bool { return c.Spec.IsSwap() || c.Spec.IsInconclusive(c.Args) })
}

// begin starts an attempt. It plans the call, unless a workspace must run it; see commitGroup.
func (t *txn) begin() {
	t.releaseCapacity()
	t.denials.take()
	t.planSuffices = false
	s := t.svc
	if t.call.OnStandby && s.isStandby() {
		t.optimisticReads = 0
	}
	hasWorkspaces := !t.planOnly && !t.call.WithoutLocks && s.router.Map().Format() >= formats.Workspaces
	if hasWorkspaces && needsWorkspace(t.call) {
		s.join(t, true)
		return
	}
	t.allowance().Restart()
	t.allowance().WillCopy()
	number := s.peers.NextID()
	if t.now == 0 {
		t.now, t.random = s.rt.Time.WallMillis(), number
		t.micros = s.scriptTime(t.now)
	}
	plan, problem := twophase.NewPlan(s.router.Keys(), t.call, t.now, t.random, t.undeclaredKeys)
	if problem == "" && !plan.Gathers() && s.router.Map().Format() < formats.NestedMove && t.call.Spec.NestsMove(t.call.Args) {
		problem = command.ErrNestedMove
	}
	if problem != "" {
		t.refuse(problem)
		return
	}
	if hasWorkspaces && plan.Gathers() {
		s.join(t, true)
		return
	}
	if refusal := s.fullTransaction(t.call); refusal != "" && !plan.Gathers() {
		t.call.Args, t.call.Admitted = t.call.Spec.ArgsWhenFull(t.call.Args, refusal), true
		t.begin()
		return
	}
	// A plan that meets no other transaction is cheaper than a workspace, because it fetches nothing.
	if plan.NoWait = hasWorkspaces && !plan.NeedsLocks; plan.NoWait && t.joinsLane(plan) {
		return
	}
	if t.call.WithoutLocks && t.call.Spec.IsWrite() {
		if plan.NoWait = !plan.NeedsLocks && !plan.PrefersWorkspace() && !t.lockInOrder; !plan.NoWait {
			t.refuse(command.ErrLocked)
			return
		}
	}
	if t.hasPermit() {
		t.setPlan(plan, number)
		t.runPlan()
	}
}

// setPlan completes the plan of the attempt with the given number.
func (t *txn) setPlan(plan *twophase.Plan, number uint64) {
	s := t.svc
	if !t.call.WithoutLocks && s.router.Map().Format() >= formats.Workspaces { // the commands of a pipeline need no common time
		plan.UseCommonTime()
	}
	plan.LoadScripts, plan.Listed, plan.ServerQueries, plan.Micros = s.shareScripts, t.listed, &t.queries, t.micros
	if reads := t.call.ReadSet(); reads != nil && reads.Expect != nil && plan.Gathers() {
		reads.Reset()
		reads.Expect(t.undeclaredKeys) // a script that needs any other key restarts the transaction
	}
	t.plan, t.id = plan, binary.LittleEndian.AppendUint64(nil, number)
	t.allowShrinking()
}

// runPlan reads without locks if that can answer the call or reveal its keys, and locks the participants otherwise.
func (t *txn) runPlan() {
	isRead := !t.call.Spec.IsWrite()
	switch {
	case isRead && !t.plan.NeedsLocks && t.optimisticReads < maxOptimisticReads:
		t.optimisticReads++
		t.readOptimistic()
	case isRead && t.call.WithoutLocks:
		t.refuse(command.ErrLocked)
	case t.call.Spec.MayAccessUndeclared && !t.dryRunDone:
		t.dryRunDone = true
		t.dryRun()
	default:
		t.lock()
	}
}

// dryRun runs a script on unlocked copies of its keys to discover which other keys it needs. That is faster than
// discovering them with locks held.
func (t *txn) dryRun() {
	t.fanOut(t.plan.Participants, t.deadline.At(), t.sendStep, t.plan.UnvalidatedRead, func(replies [][]byte) {
		for i, at := range t.plan.Participants {
			if !t.plan.HandleLockReply(at, replies[i]) { // the error will recur in the real attempt
				t.begin()
				return
			}
		}
		t.compute(func([]*twophase.Participant) {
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
func (t *txn) compute(then func(writers []*twophase.Participant)) {
	s := t.svc
	if !t.plan.RunsLocally() || s.rt.IsSimulated() { // simulated time does not advance meanwhile
		then(t.plan.PlanWrites())
		return
	}
	go func() {
		watchdog := s.stalls.Watch(nil)
		writers := t.plan.PlanWrites()
		watchdog.Stop()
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
