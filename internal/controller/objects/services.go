package objects

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// HeadlessService returns the Service that gives each pod a stable DNS name. It includes pods that are not ready,
// because nodes must reach each other to become ready.
func HeadlessService(c *v1alpha1.KVCluster) *corev1ac.ServiceApplyConfiguration {
	return corev1ac.Service(HeadlessName(c.Name), c.Namespace).
		WithLabels(Labels(c)).
		WithOwnerReferences(Owner(c)).
		WithSpec(corev1ac.ServiceSpec().
			WithType(corev1.ServiceTypeClusterIP).
			WithClusterIP(corev1.ClusterIPNone).
			WithPublishNotReadyAddresses(true).
			WithSelector(SelectorLabels(c.Name)).
			WithPorts(
				servicePort("peer", PortPeer),
				servicePort("metrics", PortMetrics),
			).
			WithPorts(clientPorts(c)...))
}

// ClientService returns the Service that clients connect to. It selects the ready pods, any of which serves any key.
// Redis Cluster clients use it to discover the pods' own addresses.
//
// live is the existing Service, or nil. The class of a load balancer can only be changed by switching to another
// Service type first, so in that case the result is a ClusterIP Service for one pass.
func ClientService(c *v1alpha1.KVCluster, live *corev1.Service) *corev1ac.ServiceApplyConfiguration {
	desired := c.Spec.Service
	if live != nil && live.Spec.Type == corev1.ServiceTypeLoadBalancer && desired.LoadBalancerClass != nil &&
		!ptr.Equal(live.Spec.LoadBalancerClass, desired.LoadBalancerClass) {
		desired.Type, desired.LoadBalancerClass, desired.LoadBalancerSourceRanges = corev1.ServiceTypeClusterIP, nil, nil
	}
	ports := clientPorts(c)
	if tls := c.Spec.TLS; tls != nil && tls.Plain == v1alpha1.PlainRefused {
		ports = slices.DeleteFunc(ports, func(p *corev1ac.ServicePortApplyConfiguration) bool {
			return *p.Port == PortRESP || *p.Port == PortHTTP || *p.Port == PortCluster
		})
	}
	for _, port := range ports {
		if fixed := desired.NodePorts[*port.Name]; fixed != 0 && serviceType(desired) != corev1.ServiceTypeClusterIP {
			port.WithNodePort(fixed)
		}
	}
	spec := corev1ac.ServiceSpec().
		WithType(serviceType(desired)).
		WithSelector(SelectorLabels(c.Name)).
		WithPorts(ports...)
	if desired.LoadBalancerClass != nil {
		spec.WithLoadBalancerClass(*desired.LoadBalancerClass)
	}
	spec.WithLoadBalancerSourceRanges(desired.LoadBalancerSourceRanges...)

	labels := maps.Clone(desired.Labels)
	if labels == nil {
		labels = map[string]string{}
	}
	maps.Copy(labels, Labels(c))
	return corev1ac.Service(ServiceName(c.Name), c.Namespace).
		WithLabels(labels).
		WithAnnotations(desired.Annotations).
		WithOwnerReferences(Owner(c)).
		WithSpec(spec)
}

// clientPorts returns the Service ports for clients.
func clientPorts(c *v1alpha1.KVCluster) []*corev1ac.ServicePortApplyConfiguration {
	http := servicePort("http", PortHTTP)
	if protocol := c.Spec.Service.HTTPAppProtocol; protocol != "" {
		http.WithAppProtocol(protocol)
	}
	ports := []*corev1ac.ServicePortApplyConfiguration{servicePort("resp", PortRESP), http, servicePort("resp-cluster", PortCluster)}
	if c.Spec.TLS != nil {
		ports = append(ports,
			servicePort("resp-tls", PortRESPTLS), servicePort("cluster-tls", PortClusterTLS), servicePort("https", PortHTTPS))
	}
	if outsideAddress(c) != "" {
		ports = append(ports, servicePort("outside", PortOutside))
	}
	if c.Spec.Sentinel.DiscoveryPort != "" {
		ports = append(ports, servicePort("sentinel", PortSentinel))
	}
	return ports
}

func serviceType(desired v1alpha1.ServiceSpec) corev1.ServiceType {
	if desired.Type == "" {
		return corev1.ServiceTypeClusterIP
	}
	return desired.Type
}

// servicePort returns a port that targets the same number on the pods. Targeting by number rather than name lets a
// Service gain a port without a change to the pods.
func servicePort(name string, port int32) *corev1ac.ServicePortApplyConfiguration {
	return corev1ac.ServicePort().
		WithName(name).
		WithPort(port).
		WithProtocol(corev1.ProtocolTCP).
		WithTargetPort(intstr.FromInt32(port))
}
