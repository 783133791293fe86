package v1alpha1

import (
	networkingv1 "k8s.io/api/networking/v1"
)

// NetworkPolicySpec configures a NetworkPolicy for the pods. Policies are additive, so this one
// admits the listed clients even if another policy does not.
type NetworkPolicySpec struct {
	// Pods, namespaces or IP blocks that may connect to the client ports, in the format of a
	// NetworkPolicy's `from` field.
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +required
	Clients []networkingv1.NetworkPolicyPeer `json:"clients"`

	// Pods, namespaces or IP blocks that may connect to the metrics port, 9090. If unset, none may.
	// The kubelet's probes are always allowed.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Metrics []networkingv1.NetworkPolicyPeer `json:"metrics,omitempty"`
}
