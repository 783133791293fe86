package kvcluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// A pod cannot tell whether it runs on its cluster's volume or on a copy, so its node holds back until a peer or the operator says so.
// The operator tells each process the UIDs of the record's ConfigMap and of its claim. Both outlive the KVCluster, and a copy has neither.
// One is enough, because a deleted record is created again, and a rollback replaces the claims.

// holdPollInterval is how often a cluster that holds back is reconciled, because no Kubernetes object shows the end of that.
const holdPollInterval = 5 * time.Second

// declareOrigin sends a cluster.Declaration to the nodes that lack the current one.
func (r *Reconciler) declareOrigin(ctx context.Context, s *scope) error {
	runner := r.runners.getOrStart(s.kvc)
	record := runner.store.Object()
	if s.result == nil || record == nil {
		return nil
	}
	desired := cluster.Declaration{ClusterID: s.result.ClusterID, Site: string(record.UID), Drill: s.kvc.Spec.Drill}
	if s.hold() != nil {
		desired.Original = "another place, for all that the operator knows"
	}
	takeOver, isDelivered := s.kvc.Annotations[objects.AnnotationTakeOver] == string(s.kvc.UID), len(s.nodeStatuses) > 0
	for _, slot := range s.slots {
		status := s.nodeStatuses[slot.Name]
		if status.Origin == nil || status.ClusterID != desired.ClusterID {
			continue
		}
		d := desired
		if ordinal, ok := objects.Ordinal(s.kvc.Name, slot.Name); ok && s.claims[ordinal] != nil {
			d.Volume = string(s.claims[ordinal].UID)
		}
		d.TakeOver = !d.Drill && (takeOver || status.Origin.Declared.TakeOver)
		if d == status.Origin.Declared {
			continue
		}
		origin, err := nodeclient.CallAny(ctx, runner.nodes.NewClient(d.ClusterID, []coordinator.MemberSlot{slot}),
			func(ctx context.Context, n cluster.OriginAdmin) (*cluster.OriginStatus, error) {
				return n.Declare(ctx, d)
			})
		if err != nil {
			ctrl.LoggerFrom(ctx).V(1).Info("cannot tell a node where it runs", "pod", slot.Name, "error", err.Error())
			isDelivered = false
			continue
		}
		status.Origin = origin
		s.nodeStatuses[slot.Name] = status
	}
	if !takeOver || !isDelivered {
		return nil
	}
	next := s.kvc.DeepCopy()
	delete(next.Annotations, objects.AnnotationTakeOver)
	if err := r.Patch(ctx, next, client.MergeFrom(s.kvc)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("remove the request for a takeover: %w", err)
	}
	return nil
}

// hold returns why the nodes hold back, or nil.
func (s *scope) hold() *cluster.BackupProblem {
	var nodes []*cluster.OriginStatus
	for _, name := range s.podNames() {
		nodes = append(nodes, s.nodeStatuses[name].Origin)
	}
	return cluster.Hold(nodes)
}

// isCopy reports whether the cluster was last seen to hold back for more than a check.
func (s *scope) isCopy() bool {
	c := meta.FindStatusCondition(s.oldStatus.Conditions, v1alpha1.ConditionHoldsBack)
	return c != nil && c.Reason != string(cluster.BackupCheckingOriginal)
}

// reportHold sets or removes the HoldsBack condition, unless no node has responded.
func (s *scope) reportHold(conditions *[]metav1.Condition, now metav1.Time) {
	var value *condition.Value
	if hold := s.hold(); hold != nil {
		value = new(condition.True(string(hold.Reason), "%s", strings.ReplaceAll(hold.Message, "kvctl ", "kubectl kv ")))
	}
	if len(s.nodeStatuses) > 0 {
		s.setNotice(conditions, v1alpha1.ConditionHoldsBack, value, now)
	}
}
