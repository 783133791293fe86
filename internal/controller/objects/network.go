package objects

import (
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	metav1ac "k8s.io/client-go/applyconfigurations/meta/v1"
	networkingv1ac "k8s.io/client-go/applyconfigurations/networking/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// NetworkPolicyName returns the name of the pods' NetworkPolicy.
func NetworkPolicyName(cluster string) string { return cluster + "-nodes" }

// NetworkPolicy returns a policy that admits the sources listed in spec.networkPolicy, and admits the cluster's own
// pods and the operator to the peer port. operator is the operator's namespace, or "" if unknown. It returns nil if
// spec.networkPolicy is unset.
func NetworkPolicy(c *v1alpha1.KVCluster, operator string) *networkingv1ac.NetworkPolicyApplyConfiguration {
	desired := c.Spec.NetworkPolicy
	if desired == nil {
		return nil
	}
	ofOperator := metav1ac.LabelSelector()
	if operator != "" {
		ofOperator.WithMatchLabels(map[string]string{corev1.LabelMetadataName: operator})
	}
	nodes := ingress(PortPeer).WithFrom(
		networkingv1ac.NetworkPolicyPeer().WithPodSelector(metav1ac.LabelSelector().WithMatchLabels(SelectorLabels(c.Name))),
		networkingv1ac.NetworkPolicyPeer().WithNamespaceSelector(ofOperator).
			WithPodSelector(metav1ac.LabelSelector().WithMatchLabels(map[string]string{LabelName: AppName, LabelComponent: "manager"})),
	)
	clients := networkingv1ac.NetworkPolicyIngressRule()
	for _, p := range clientPorts(c) {
		clients.WithPorts(networkPort(*p.Port))
	}
	spec := networkingv1ac.NetworkPolicySpec().
		WithPodSelector(metav1ac.LabelSelector().WithMatchLabels(SelectorLabels(c.Name))).
		WithPolicyTypes(networkingv1.PolicyTypeIngress).
		WithIngress(nodes, from(clients, desired.Clients))
	if len(desired.Metrics) > 0 { // a rule without sources would allow all traffic
		spec.WithIngress(from(ingress(PortMetrics), desired.Metrics))
	}
	return networkingv1ac.NetworkPolicy(NetworkPolicyName(c.Name), c.Namespace).
		WithLabels(Labels(c)).
		WithOwnerReferences(Owner(c)).
		WithSpec(spec)
}

func ingress(port int32) *networkingv1ac.NetworkPolicyIngressRuleApplyConfiguration {
	return networkingv1ac.NetworkPolicyIngressRule().WithPorts(networkPort(port))
}

func networkPort(port int32) *networkingv1ac.NetworkPolicyPortApplyConfiguration {
	return networkingv1ac.NetworkPolicyPort().WithProtocol(corev1.ProtocolTCP).WithPort(intstr.FromInt32(port))
}

func from(rule *networkingv1ac.NetworkPolicyIngressRuleApplyConfiguration,
	peers []networkingv1.NetworkPolicyPeer) *networkingv1ac.NetworkPolicyIngressRuleApplyConfiguration {
	for _, p := range peers {
		rule.WithFrom(convert[networkingv1ac.NetworkPolicyPeerApplyConfiguration](p))
	}
	return rule
}
