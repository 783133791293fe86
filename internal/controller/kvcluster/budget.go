package kvcluster

import (
	"cmp"
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Drains, node pool upgrades and autoscalers consult only the PodDisruptionBudget, which counts ready pods. A pod with an empty
// or outdated volume is ready long before its replicas are in sync. So the budget allows no disruption from the moment a replica is
// missing, which is before the pod becomes ready again, until the nodes confirm that all are in sync and connected, and the
// pod has warmed up.

// applyBudget applies the PodDisruptionBudget, or deletes it if the cluster has a single node.
func (r *Reconciler) applyBudget(ctx context.Context, s *scope) error {
	budget, closed := objects.DisruptionBudget(s.kvc), !s.toleratesDisruption()
	if budget == nil {
		s.drainsBlocked = true // there is no other node to protect
		if s.budget == nil {
			return nil
		}
		return kubeutil.Delete(ctx, r, "PodDisruptionBudget", s.budget)
	}
	if closed {
		budget = objects.ClosedDisruptionBudget(s.kvc, s.mayEvictUnready())
	}
	changed, err := r.applier.apply(ctx, s.kvc, orNil(s.budget), budget)
	live := s.budget
	s.budgetUnseen = err == nil &&
		(changed || live == nil || live.Status.ObservedGeneration < max(live.Generation, r.applier.generation(live.UID)))
	s.drainsBlocked = closed && err == nil
	if r.reportWriteError(s, err) {
		s.drainsBlocked = true // the budget cannot be written, which must not prevent repairs
		return nil
	}
	return err
}

// closeBudgetEarly closes the budget as soon as Kubernetes shows a pod or volume being deleted. Querying the nodes can fail, or take
// longer than the pod needs to become ready again. applyBudget reports a budget that cannot be written.
func (r *Reconciler) closeBudgetEarly(ctx context.Context, s *scope) error {
	last, closed := r.runners.getOrStart(s.kvc).last, objects.ClosedDisruptionBudget(s.kvc, false)
	if last == nil || closed == nil || s.budget == nil || !s.isBudgetOpen() || s.isStopped() ||
		(conditionInput{pods: s.pods, maintenance: s.maintenance, result: last}).missingReplicas() == "" {
		return nil
	}
	if _, err := r.applier.apply(ctx, s.kvc, s.budget, closed); err == nil {
		s.budget.Spec.MaxUnavailable = closed.Spec.MaxUnavailable
	}
	return nil
}

func (s *scope) isBudgetOpen() bool {
	return s.budget == nil || s.budget.Spec.MaxUnavailable == nil || s.budget.Spec.MaxUnavailable.IntValue() > 0
}

// mayEvictUnready reports whether some pods are not ready, and no quorum depends on them. A pod whose sidecar fails still votes.
func (s *scope) mayEvictUnready() bool {
	if s.result == nil || !s.result.Health.AllAvailable() || len(s.deletedClaims()) > 0 {
		return false
	}
	unready := slices.DeleteFunc(slices.Collect(maps.Values(s.pods)), podReady)
	if len(unready) == 1 && s.result.Health.Lacking[unready[0].Name] > 0 && s.result.Health.LacksAtMost(unready[0].Name) {
		return true
	}
	if len(unready) == 1 && s.warmUp.includes(unready[0].Name) && s.result.Health.FullyRedundant() &&
		s.stopDelay(unready[0].Name) == "" && s.toReplace() == nil && s.othersMissing(unready[0].Name) == "" {
		return true // the budget is closed only for this pod, which may never become ready
	}
	return len(unready) > 0 && !slices.ContainsFunc(unready, func(pod *corev1.Pod) bool { return isNodeUp(s.result, pod.Name) })
}

// stopDelay returns why the other nodes cannot take over from the named pod even if their replicas are in sync, or "". An empty name
// stands for any pod. s.result must not be nil.
func (s *scope) stopDelay(pod string) string {
	return cmp.Or(describeBrokenLinks(s.result, pod), s.warmUp.delaysStopOf(pod, s.result))
}

// toleratesDisruption reports whether one more pod can be evicted without harm.
func (s *scope) toleratesDisruption() bool {
	p, unchanged := s.result, s.isBudgetOpen()
	switch {
	case len(s.deletedClaims()) > 0, s.rejectsPods:
		return false
	case p == nil:
		return unchanged
	case !p.Initialized, s.maintenance.stopped:
		return true
	case s.situation().missingReplicas() != "", s.stopDelay("") != "":
		return false
	case slices.ContainsFunc(p.Replacements, func(r coordinator.Removal) bool { return coordinator.DescribeFailures(r.Proof) == "" }):
		return false // replaceVolume is about to delete a volume
	case p.Health.AllFull():
		return true
	case !p.Health.AllAvailable():
		return unchanged && s.maintenance.settling // an election
	}
	// A move adds the new replica before it removes the old one.
	return p.Progress.Active && p.Progress.ByCause[coordinator.CauseRepair]+p.Progress.ByCause[coordinator.CauseReplication] == 0 ||
		unchanged && s.maintenance.settling
}
