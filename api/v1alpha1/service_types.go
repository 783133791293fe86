package v1alpha1

import corev1 "k8s.io/api/core/v1"

// ServiceSpec describes the Service that clients connect to. Changes take effect immediately,
// except for clusterAddress and outsideAddress.
//
// +kubebuilder:validation:XValidation:rule="!has(self.loadBalancerClass) || self.type == 'LoadBalancer'",message="service.loadBalancerClass requires service.type LoadBalancer"
// +kubebuilder:validation:XValidation:rule="!has(self.loadBalancerSourceRanges) || self.type == 'LoadBalancer'",message="service.loadBalancerSourceRanges requires service.type LoadBalancer"
// +kubebuilder:validation:XValidation:rule="self.type != 'LoadBalancer' || oldSelf.type != 'LoadBalancer' || (has(self.loadBalancerClass) == has(oldSelf.loadBalancerClass) && (!has(self.loadBalancerClass) || self.loadBalancerClass == oldSelf.loadBalancerClass))",message="service.loadBalancerClass cannot be changed while service.type is LoadBalancer: set type to ClusterIP and remove loadBalancerClass, then set both to the new values (this replaces the load balancer, so its address may change)"
// +kubebuilder:validation:XValidation:rule="!has(self.nodePorts) || self.type != 'ClusterIP'",message="service.nodePorts requires service.type NodePort or LoadBalancer"
type ServiceSpec struct {
	// Type of the Service.
	// +kubebuilder:default=ClusterIP
	// +kubebuilder:validation:Enum=ClusterIP;NodePort;LoadBalancer
	// +optional
	Type corev1.ServiceType `json:"type,omitempty"`

	// Fixed node ports by port name, such as `{resp: 30379}`. The names are resp, resp-cluster, http,
	// resp-tls, cluster-tls, https and outside. Kubernetes chooses the ports that are not listed.
	// +kubebuilder:validation:MaxProperties=7
	// +kubebuilder:validation:XValidation:rule="self.all(k, k in ['resp', 'resp-cluster', 'http', 'resp-tls', 'cluster-tls', 'https', 'outside'] && self[k] >= 1 && self[k] <= 65535)",message="service.nodePorts maps the names resp, resp-cluster, http, resp-tls, cluster-tls, https and outside to port numbers"
	// +optional
	NodePorts map[string]int32 `json:"nodePorts,omitempty"`

	// The appProtocol of the port named http, on both Services. That port serves HTTP/1.1 and gRPC.
	// Istio passes both with `tcp`, and gateways need `kubernetes.io/h2c` for gRPC. By default it is
	// unset, because some gateways reject a value that they do not know.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^([a-z0-9]+([-.][a-z0-9]+)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$`
	// +optional
	HTTPAppProtocol string `json:"httpAppProtocol,omitempty"`

	// Annotations for the Service.
	// +kubebuilder:validation:MaxProperties=64
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`

	// Additional labels for the Service.
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, !k.startsWith('ringkv.dev/') && !(k in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))",message="service.labels must not contain ringkv.dev/* or the app.kubernetes.io labels name, instance, component and managed-by: the operator sets them"
	// +optional
	Labels map[string]string `json:"labels,omitempty"`

	// Load balancer implementation, as in the Service field of the same name. Requires type
	// LoadBalancer. To change it, first set type to ClusterIP.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	LoadBalancerClass *string `json:"loadBalancerClass,omitempty"`

	// Client IP ranges that the load balancer accepts, such as 10.0.0.0/8. If unset, it accepts all.
	// Requires type LoadBalancer.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	LoadBalancerSourceRanges []string `json:"loadBalancerSourceRanges,omitempty"`

	// Address (host:port) that the nodes announce to Redis Cluster clients, such as
	// $(POD_NAME).kv.example.com:6380. $(POD_NAME) is replaced with the name of the pod. Defaults to
	// the pod's DNS name inside Kubernetes and port 6380. Changing it triggers a rolling restart.
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9.-]*\$\(POD_NAME\)[A-Za-z0-9.-]*:[1-9][0-9]{0,4}$`
	// +optional
	ClusterAddress string `json:"clusterAddress,omitempty"`

	// Additional address for Redis Cluster clients that cannot reach the pods directly, such as
	// $(POD_NAME).kv.example.com:443. $(POD_NAME) is replaced with the name of the pod, and the port
	// defaults to 6381. If set, the pods also listen on port 6381 and announce this address to clients
	// that connect there. Clients on other ports are not affected. If spec.tls is set, port 6381 uses
	// TLS. Changing this field triggers a rolling restart.
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9.-]*\$\(POD_NAME\)[A-Za-z0-9.-]*(:[1-9][0-9]{0,4})?$`
	// +optional
	OutsideAddress string `json:"outsideAddress,omitempty"`
}
