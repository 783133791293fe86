package kvcluster

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/health"
)

// stallGrace is how long a problem may last before the cluster is Stalled, unless it is known to be permanent. Deployment tools
// give up on a Stalled resource, but a Secret may be about to be issued, or a machine to be added for a pod.
const stallGrace = 5 * time.Minute

// readinessProblems returns the findings that keep a cluster from being ready, most severe first. Warnings do not.
func (in conditionInput) readinessProblems() []health.Finding {
	if in.deleting || in.maintenance.stopped || in.reconciliationPaused {
		return nil
	}
	in.warnings = nil
	problems := in.findings()
	// These waits depend on other controllers, which report no failure if they never act.
	p := in.progressing()
	if p.Reason == health.ExposingNodes || p.Reason == health.CheckingImage {
		problems = append(problems, health.Problemf(p.Reason, "%s", p.Message))
	}
	return problems
}

// ready computes the Ready condition: the cluster matches its spec, serves reads and writes, and has all its replicas. A
// cluster that is stopped, or whose moves are paused, matches its spec.
func (in conditionInput) ready() condition.Value {
	if problems := in.readinessProblems(); len(problems) > 0 {
		return condition.False(problems[0].Reason, "%s", summarizeFindings(problems))
	}
	progressing, available, rebalanced := in.progressing(), in.available(), in.rebalanced()
	notReady := func(why condition.Value) condition.Value { return condition.False(why.Reason, "%s", why.Message) }
	switch {
	case progressing.Status != metav1.ConditionFalse, in.reconciliationPaused:
		return notReady(progressing)
	case in.deletedClaims != nil:
		return notReady(in.degraded())
	case in.maintenance.stopped:
		return condition.True(health.Stopped, "the cluster is stopped as requested")
	case available.Status != metav1.ConditionTrue:
		return notReady(available)
	case rebalanced.Status != metav1.ConditionTrue && (progressing.Reason != health.Paused || in.missingReplicas() != ""):
		return notReady(rebalanced)
	}
	return condition.True(progressing.Reason, "%s", progressing.Message)
}

// readiness computes Ready, Reconciling and Stalled, of which at most one is True. problemAge is how long there have been
// readinessProblems without any data being moved.
func (in conditionInput) readiness(problemAge time.Duration) []metav1.Condition {
	ready, problems := in.ready(), in.readinessProblems()
	// All three have the same reason. Only the one that is True repeats the message, which changes often.
	reconciling, stalled := condition.False(ready.Reason, ""), condition.False(ready.Reason, "")
	switch {
	case ready.Status == metav1.ConditionTrue, in.reconciliationPaused:
	case len(problems) > 0 && problemAge >= stallGrace,
		slices.ContainsFunc(problems, func(f health.Finding) bool { return health.IsPermanent(f.Reason) }):
		stalled = condition.True(ready.Reason, "%s", ready.Message)
	default:
		reconciling = condition.True(ready.Reason, "%s", ready.Message)
	}
	out := []metav1.Condition{
		ready.WithType(v1alpha1.ConditionReady), reconciling.WithType(v1alpha1.ConditionReconciling), stalled.WithType(v1alpha1.ConditionStalled),
	}
	for i := range out {
		out[i].ObservedGeneration = in.generation
	}
	return out
}

// problemAge returns the argument for readiness. It restarts with each change of the spec, which may be the fix.
func (r *Reconciler) problemAge(s *scope, in conditionInput) time.Duration {
	runner := r.runners.get(s.key())
	if runner == nil {
		return 0
	}
	moving := s.result != nil && s.result.Progress.Running > 0
	changed := runner.generation != 0 && runner.generation != s.kvc.Generation
	runner.generation = s.kvc.Generation
	age := runner.timers.since("problems", len(in.readinessProblems()) > 0 && !moving && !changed, r.Clock())
	if !moving && s.wasTrue(v1alpha1.ConditionStalled) { // possibly under an earlier operator process
		return max(age, stallGrace)
	}
	return age
}

// wasTrue reports whether a condition was already True for the current generation of the spec.
func (s *scope) wasTrue(conditionType string) bool {
	c := meta.FindStatusCondition(s.oldStatus.Conditions, conditionType)
	return c != nil && c.Status == metav1.ConditionTrue && c.ObservedGeneration == s.kvc.Generation
}

// applying describes the part of the spec that has not taken effect although no pod shows it, or returns "".
func (s *scope) applying() string {
	spec := &s.kvc.Spec
	switch {
	case s.templateUnseen:
		return "waiting for Kubernetes to observe the updated StatefulSet"
	case s.wasTrue(v1alpha1.ConditionReady):
		return "" // a failed request does not undo what was applied before
	case !s.applied:
		return "the StatefulSet has not been updated yet"
	case spec.PeerTLS != nil && s.peerTLSMode() == v1alpha1.PeerTLSSwitching:
		return "applying spec.peerTLS"
	case s.accessSpec != nil && s.access.Mode != s.accessSpec.Mode:
		return "applying spec.access"
	}
	return ""
}
