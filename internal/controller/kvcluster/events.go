package kvcluster

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// recordCoordinatorEvents emits the coordinator's events as Kubernetes events.
func (r *Reconciler) recordCoordinatorEvents(s *scope, result *coordinator.Result) {
	for _, e := range result.Events {
		eventType := corev1.EventTypeNormal
		if e.Reason == "MemberLost" && len(s.situation().unexpectedlyLost()) > 0 || e.Reason == coordinator.EventCrossPartitionTraffic ||
			e.Reason == coordinator.EventRecoveryStarted {
			eventType = corev1.EventTypeWarning
		}
		r.event(s, eventType, e.Reason, "Coordinate", "%s", e.Message)
	}
}

// recordTransitions emits an event for each condition that changed.
func (r *Reconciler) recordTransitions(s *scope, before, after []metav1.Condition) {
	good := map[string]metav1.ConditionStatus{
		v1alpha1.ConditionAvailable: metav1.ConditionTrue, v1alpha1.ConditionRebalanced: metav1.ConditionTrue,
		v1alpha1.ConditionDegraded: metav1.ConditionFalse, v1alpha1.ConditionBackedUp: metav1.ConditionTrue,
		v1alpha1.ConditionEarlierBackups: metav1.ConditionFalse, v1alpha1.ConditionUnprotected: metav1.ConditionFalse,
	}
	for _, c := range after {
		wanted, reported := good[c.Type]
		was := meta.FindStatusCondition(before, c.Type)
		if !reported || was != nil && was.Status == c.Status && was.Reason == c.Reason {
			continue
		}
		planned := health.IsPlanned(c.Reason)
		if was != nil && was.Status == c.Status && c.Status == wanted || planned && c.Type != v1alpha1.ConditionAvailable {
			continue // still healthy, or covered by another condition
		}
		eventType := corev1.EventTypeNormal
		if c.Status != wanted && !planned && (c.Type != v1alpha1.ConditionRebalanced || c.Status == metav1.ConditionUnknown) {
			eventType = corev1.EventTypeWarning
		}
		r.event(s, eventType, c.Reason, c.Type, "%s is %s: %s", c.Type, c.Status, c.Message)
	}
}

// event emits an event on the KVCluster.
func (r *Reconciler) event(s *scope, eventType, reason, action, format string, args ...any) {
	// The API limits the message to 1024 bytes.
	r.Events.Eventf(s.kvc, nil, eventType, reason, action, "%s", condition.Truncate(fmt.Sprintf(format, args...), 1024))
}
