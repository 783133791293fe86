package objects

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

const (
	externalSuffix = "-ext" // short enough for the longest pod name
	podNameVar     = "$(POD_NAME)"
)

// ExternalServiceName returns the name of the Service through which clients outside Kubernetes reach one pod.
func ExternalServiceName(cluster string, ordinal int) string {
	return PodName(cluster, ordinal) + externalSuffix
}

// ExternalServiceOrdinal is like Ordinal, for the name of an external Service.
func ExternalServiceOrdinal(cluster, service string) (int, bool) {
	pod, ok := strings.CutSuffix(service, externalSuffix)
	if !ok {
		return 0, false
	}
	return Ordinal(cluster, pod)
}

// outsideAddress returns the value of kvnode's --announce-outside, or "" if the pods have no outside port. With
// spec.externalAccess it is a placeholder: the real addresses differ by pod and can change, so the cluster map distributes them.
func outsideAddress(c *v1alpha1.KVCluster) string {
	if c.Spec.ExternalAccess != nil {
		return PodHost(c.Namespace, c.Name, podNameVar)
	}
	return c.Spec.Service.OutsideAddress
}

// ExternalService returns the Service for the pod with the given ordinal. spec.externalAccess must be set. As inside Kubernetes, a
// redirected client reaches the pod even if it is not ready.
func ExternalService(c *v1alpha1.KVCluster, ordinal int) *corev1ac.ServiceApplyConfiguration {
	desired, pod := c.Spec.ExternalAccess, PodName(c.Name, ordinal)
	port := servicePort("outside", PortOutside)
	if desired.FirstNodePort != 0 {
		port.WithNodePort(desired.FirstNodePort + int32(ordinal))
	}
	spec := corev1ac.ServiceSpec().
		WithType(desired.Type).
		WithPublishNotReadyAddresses(true).
		WithSelector(SelectorLabels(c.Name)).
		WithSelector(map[string]string{appsv1.StatefulSetPodNameLabel: pod}).
		WithPorts(port).
		WithLoadBalancerSourceRanges(desired.LoadBalancerSourceRanges...)
	spec.LoadBalancerClass = desired.LoadBalancerClass
	expand := func(in map[string]string) map[string]string {
		out := map[string]string{}
		for key, value := range in {
			out[key] = strings.ReplaceAll(value, podNameVar, pod)
		}
		return out
	}
	return corev1ac.Service(ExternalServiceName(c.Name, ordinal), c.Namespace).
		WithLabels(expand(desired.ServiceMetadata.Labels)).
		WithLabels(Labels(c)).
		WithAnnotations(expand(desired.ServiceMetadata.Annotations)).
		WithOwnerReferences(Owner(c)).
		WithSpec(spec)
}

// ExternalAddress returns the host:port at which clients outside Kubernetes reach a pod, or "" if it has none yet. service is the
// pod's live external Service. It and pod may be nil.
func ExternalAddress(c *v1alpha1.KVCluster, ordinal int, service *corev1.Service, pod *corev1.Pod) string {
	desired := c.Spec.ExternalAccess
	if desired == nil || service == nil || service.DeletionTimestamp != nil || len(service.Spec.Ports) == 0 {
		return ""
	}
	host := strings.ReplaceAll(desired.Host, podNameVar, PodName(c.Name, ordinal))
	var port int32
	switch ingress := service.Status.LoadBalancer.Ingress; {
	case service.Spec.Type == corev1.ServiceTypeLoadBalancer && len(ingress) > 0:
		host, port = cmp.Or(host, ingress[0].Hostname, ingress[0].IP), service.Spec.Ports[0].Port
	case service.Spec.Type == corev1.ServiceTypeNodePort:
		if host == "" && pod != nil {
			host = pod.Status.HostIP
		}
		port = service.Spec.Ports[0].NodePort
	}
	if host == "" || port == 0 {
		return ""
	}
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}
