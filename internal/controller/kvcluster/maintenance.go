package kvcluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// maintenanceState describes operations on pods and volumes other than scaling, and conditions that depend on elapsed
// time.
type maintenanceState struct {
	restartPlan
	now time.Time

	stopped      bool   // spec.stopped is in effect: the pods are gone or stopping
	stopBlocker  string // why the pods still run although spec.stopped is set
	replacing    string // progress of a volume replacement, or why it is waiting
	replaced     map[cluster.NodeID]bool
	losingVolume []string // pods whose volume claim is being deleted
	rescueSteps  []string // what a user must do to rescue the data of deleted claims
	// machines describes the machines of the members that do not respond, by pod name.
	machines map[string]machineCheck

	// starting is true while a new or resumed cluster elects its first leaders. settling is true for a short time after
	// replicas that were in sync can no longer be confirmed.
	starting, settling bool
	// missingLong and waitsLong are true if replicas have been missing, or moves blocked, for longer than startGrace.
	missingLong, waitsLong bool
	// disconnectedFor is how long there have been running nodes that cannot reach each other.
	disconnectedFor time.Duration
}

// conditionTimers records when each named condition last became true.
type conditionTimers map[string]time.Time

// since records whether the named condition is active and returns how long it has been so continuously, or 0.
func (t conditionTimers) since(name string, active bool, now time.Time) time.Duration {
	if !active {
		delete(t, name)
		return 0
	}
	if _, known := t[name]; !known {
		t[name] = now
	}
	return now.Sub(t[name])
}

// electionGrace is how long partitions may be leaderless before the cluster is reported unavailable. An election or
// leadership transfer takes less, and nodes queue requests in the meantime.
const electionGrace = 3 * time.Second

// applyGracePeriods derives the time-dependent state from the coordinator's result.
func (s *scope) applyGracePeriods(runner *coordinatorRunner, seen *coordinator.Result, now time.Time) {
	if s.isStopped() {
		clear(runner.timers) // no node is expected to be up
		return
	}
	s.routing = observeRouting(s.pods, s.oldStatus.Conditions, runner.timers, now)
	h := seen.Health
	leaderless := runner.timers.since("leaderless", seen.Initialized && !h.AllAvailable(), now)
	s.electing = !h.AllAvailable() && leaderless < electionGrace
	waitReason := slices.ContainsFunc(seen.Blocked, func(b coordinator.Blocked) bool { return b.Reason == coordinator.ReasonWaiting })

	u := &s.maintenance
	available := meta.FindStatusCondition(s.oldStatus.Conditions, v1alpha1.ConditionAvailable)
	if available == nil || available.Reason == health.Starting || available.Reason == health.Stopped {
		u.starting = !h.AllAvailable() && leaderless < startGrace
	}
	notFull := runner.timers.since("not whole", seen.Initialized && !h.AllFull(), now)
	u.settling = notFull < electionGrace && meta.IsStatusConditionTrue(s.oldStatus.Conditions, v1alpha1.ConditionRebalanced)
	u.missingLong = notFull > startGrace
	u.disconnectedFor = runner.timers.since("disconnected", len(h.BrokenLinks) > 0, now)
	u.waitsLong = runner.timers.since("moves wait", waitReason, now) > startGrace
	for id := range strings.FieldsSeq(s.kvc.Annotations[annotationReplacedNodes]) {
		runner.replaced[cluster.NodeID(id)] = true
	}
	u.replaced = runner.replaced
}

// reportDisruption sets Rebalanced to False as soon as Kubernetes shows a pod or volume being deleted. It runs before
// the nodes are queried, which is slow when one is gone, so that a user who deletes a pod and then waits for Rebalanced
// does not see a stale True.
func (r *Reconciler) reportDisruption(ctx context.Context, s *scope) error {
	runner := r.runners.getOrStart(s.kvc)
	s.oldStatus = runner.status.current(s.oldStatus)
	if runner.last == nil || !meta.IsStatusConditionTrue(s.oldStatus.Conditions, v1alpha1.ConditionRebalanced) {
		return nil
	}
	missing := conditionInput{pods: s.pods, maintenance: s.maintenance, result: runner.last}.missingReplicas()
	if missing == "" {
		return nil
	}
	before, next := s.kvc.DeepCopy(), *s.oldStatus.DeepCopy()
	c := condition.False(health.CopiesMissing, "%s", missing).WithType(v1alpha1.ConditionRebalanced)
	c.ObservedGeneration = s.kvc.Generation
	meta.SetStatusCondition(&next.Conditions, c)
	before.Status, s.kvc.Status = s.oldStatus, next
	if err := r.Status().Patch(ctx, s.kvc, client.MergeFrom(before)); err != nil {
		return fmt.Errorf("write the status: %w", err)
	}
	runner.status = writtenStatus{at: r.Clock(), from: s.oldStatus, to: *next.DeepCopy()}
	r.recordTransitions(s, s.oldStatus.Conditions, next.Conditions)
	s.oldStatus = next
	return nil
}
