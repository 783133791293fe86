package objects

import (
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"
	metav1ac "k8s.io/client-go/applyconfigurations/meta/v1"
	policyv1ac "k8s.io/client-go/applyconfigurations/policy/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// DisruptionBudget returns a budget that lets a drain evict one pod at a time, or nil for a single-node cluster.
//
// With one node, a budget could keep nothing available, and a pod that is not ready could never be drained. Every
// larger cluster has a budget, even with replicationFactor 1, where it keeps a drain of many machines from stopping all
// partitions at once. Pods that are not ready may be evicted only while the others are healthy (the API's default),
// because a node that is still replaying its log may be needed for a quorum.
func DisruptionBudget(c *v1alpha1.KVCluster) *policyv1ac.PodDisruptionBudgetApplyConfiguration {
	if c.Spec.DesiredNodes() <= 1 {
		return nil
	}
	return policyv1ac.PodDisruptionBudget(DisruptionBudgetName(c.Name), c.Namespace).
		WithLabels(Labels(c)).
		WithOwnerReferences(Owner(c)).
		WithSpec(policyv1ac.PodDisruptionBudgetSpec().
			WithMaxUnavailable(intstr.FromInt32(1)).
			WithSelector(metav1ac.LabelSelector().WithMatchLabels(SelectorLabels(c.Name))))
}

// ClosedDisruptionBudget is like DisruptionBudget, but allows no ready pod to be evicted. It is for a cluster that lacks
// replicas, because a pod is ready before its replicas are in sync. If evictUnready is true, pods that are not ready can be evicted.
func ClosedDisruptionBudget(c *v1alpha1.KVCluster, evictUnready bool) *policyv1ac.PodDisruptionBudgetApplyConfiguration {
	budget := DisruptionBudget(c)
	if budget == nil {
		return nil
	}
	budget.Spec.WithMaxUnavailable(intstr.FromInt32(0))
	if evictUnready {
		budget.Spec.WithUnhealthyPodEvictionPolicy(policyv1.AlwaysAllow)
	}
	return budget
}

// ServiceAccount returns the pods' service account. The pods do not use the API server, so it has no permissions and
// its token is not mounted.
func ServiceAccount(c *v1alpha1.KVCluster) *corev1ac.ServiceAccountApplyConfiguration {
	return corev1ac.ServiceAccount(ServiceAccountName(c.Name), c.Namespace).
		WithLabels(Labels(c)).
		WithAnnotations(c.Spec.ServiceAccountAnnotations).
		WithOwnerReferences(Owner(c)).
		WithAutomountServiceAccountToken(false)
}
