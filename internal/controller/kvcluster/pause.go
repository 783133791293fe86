package kvcluster

import (
	"context"
	"errors"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
)

// reconcilePaused is the pass for a cluster with spec.paused. It observes the nodes for the status and for the KVUser and KVBackup
// reconcilers, and changes nothing but expiring certificates and the disruption budget.
func (r *Reconciler) reconcilePaused(ctx context.Context, s *scope) error {
	for _, p := range []phase{r.observe, r.closeBudgetEarly, r.reportDisruption, r.decideAccess, r.reconcilePeerTLS, r.coordinate} {
		if err := p(ctx, s); err != nil {
			return err
		}
	}
	s.replicas, s.requeueAfter = s.liveReplicas(), kubeutil.Sooner(kubeutil.IdleRequeueInterval, s.warmUp.remaining)
	s.maintenance.stopped = s.statefulSet != nil && s.replicas == 0
	runner := r.runners.getOrStart(s.kvc)
	runner.nodes.Publish(s.newNodeClient(runner))
	s.heldImage = s.oldStatus.Image
	err := errors.Join(r.declareOrigin(ctx, s),
		r.generateCertificate(ctx, s), r.announceClientTLS(ctx, s), r.observeBackups(ctx, s), r.checkPlacement(ctx, s))
	if s.hold() != nil {
		s.requeueAfter = min(s.requeueAfter, holdPollInterval)
	}
	if s.budget != nil && s.wanted() > 1 {
		err = errors.Join(err, r.applyBudget(ctx, s))
	}
	return err
}
