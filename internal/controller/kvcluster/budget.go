package kvcluster

import (
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// Drains, node pool upgrades and autoscalers consult only the PodDisruptionBudget, which counts ready pods. A pod with an empty
// or outdated volume is ready long before its replicas are in sync. So the budget allows no disruption from the moment a replica is
// missing, which is before the pod becomes ready again, until the nodes confirm that all are in sync.

// applyBudget applies the PodDisruptionBudget, or deletes it if the cluster has a single node.
func (r *Reconciler) applyBudget(ctx context.Context, s *scope) error {
	budget, closed := objects.DisruptionBudget(s.kvc), !s.toleratesDisruption()
	if budget == nil {
		s.drainsBlocked = true // there is no other node to protect
		if s.budget == nil {
			return nil
		}
		if err := r.Delete(ctx, s.budget, client.Preconditions{UID: &s.budget.UID}); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete PodDisruptionBudget %s: %w", s.budget.Name, err)
		}
		return nil
	}
	if closed {
		// If every partition has a quorum, then a pod that is not ready is not part of one.
		budget = objects.ClosedDisruptionBudget(s.kvc, s.result != nil && s.result.Health.AllAvailable())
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

// toleratesDisruption reports whether one more pod can be evicted without harm.
func (s *scope) toleratesDisruption() bool {
	unchanged := s.budget == nil || s.budget.Spec.MaxUnavailable == nil || s.budget.Spec.MaxUnavailable.IntValue() > 0
	p := s.result
	switch {
	case p == nil:
		return unchanged
	case !p.Initialized, s.maintenance.stopped:
		return true
	case s.situation().missingReplicas() != "":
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
