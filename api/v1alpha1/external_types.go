package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
)

// ExternalAccessSpec describes the Service of each node, through which Redis Cluster clients outside
// Kubernetes reach it.
//
// +kubebuilder:validation:XValidation:rule="!has(self.firstNodePort) || self.type == 'NodePort'",message="externalAccess.firstNodePort requires externalAccess.type NodePort"
// +kubebuilder:validation:XValidation:rule="self.type == 'LoadBalancer' || !(has(self.loadBalancerClass) || has(self.loadBalancerSourceRanges))",message="externalAccess.loadBalancerClass and loadBalancerSourceRanges require externalAccess.type LoadBalancer"
// +kubebuilder:validation:XValidation:rule="self.type != 'LoadBalancer' || !has(self.host) || self.host.contains('$(POD_NAME)')",message="each load balancer has its own address: externalAccess.host must contain $(POD_NAME)"
type ExternalAccessSpec struct {
	// Type of the Services.
	// NodePort: each node has its own port on the Kubernetes nodes.
	// LoadBalancer: each node has its own load balancer, on port 6381.
	// +kubebuilder:validation:Enum=NodePort;LoadBalancer
	// +required
	Type corev1.ServiceType `json:"type"`

	// Node port of pod 0. Pod N uses this port plus N. If unset, Kubernetes chooses the ports.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	// +optional
	FirstNodePort int32 `json:"firstNodePort,omitempty"`

	// Host name or IPv4 address that the nodes announce, without a port. $(POD_NAME) is replaced with
	// the name of the pod. Defaults to the address of the load balancer, or with type NodePort to the
	// IP address of the pod's Kubernetes node.
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:XValidation:rule="self.matches('^([A-Za-z0-9.-]|[$][(]POD_NAME[)])+$')",message="externalAccess.host must be a host name or IPv4 address without a port, such as $(POD_NAME).kv.example.com"
	// +optional
	Host string `json:"host,omitempty"`

	// Additional labels and annotations for the Services. $(POD_NAME) in a value is replaced with the
	// name of the pod.
	// +optional
	ServiceMetadata Metadata `json:"serviceMetadata,omitzero"`

	// Load balancer implementation, as in the Service field of the same name. Changing it recreates
	// the Services.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	LoadBalancerClass *string `json:"loadBalancerClass,omitempty"`

	// Client IP ranges that the load balancers accept, such as 10.0.0.0/8. If unset, they accept all.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	LoadBalancerSourceRanges []string `json:"loadBalancerSourceRanges,omitempty"`
}
