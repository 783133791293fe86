package framework

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// NodePorts holds the addresses at which a client outside Kubernetes reaches a KVCluster and each of its nodes. They
// are ports on the control plane node, which no scenario disrupts.
type NodePorts struct {
	service localcluster.Addresses
	tls     string
	pods    []localcluster.Addresses // by ordinal
}

// ExposeNodePorts creates a NodePort Service for each of the given number of pods, which need not exist yet. The
// KVCluster's own Service must be of type NodePort.
func (kc *Cluster) ExposeNodePorts(ctx context.Context, pods int) *NodePorts {
	var controls corev1.NodeList
	gomega.Expect(kc.env.Client.List(ctx, &controls, client.HasLabels{"node-role.kubernetes.io/control-plane"})).To(gomega.Succeed())
	gomega.Expect(controls.Items).NotTo(gomega.BeEmpty(), "control plane nodes")
	addresses := controls.Items[0].Status.Addresses
	i := slices.IndexFunc(addresses, func(a corev1.NodeAddress) bool { return a.Type == corev1.NodeInternalIP })
	gomega.Expect(i).To(gomega.BeNumerically(">=", 0), "an address of the control plane")
	portsOf := func(s *corev1.Service) map[int32]string {
		port := map[int32]string{}
		for _, p := range s.Spec.Ports {
			gomega.Expect(p.NodePort).NotTo(gomega.BeZero(), "the Service %s has a node port for %d", s.Name, p.Port)
			port[p.Port] = net.JoinHostPort(addresses[i].Address, strconv.Itoa(int(p.NodePort)))
		}
		return port
	}
	at := func(s *corev1.Service) localcluster.Addresses {
		port := portsOf(s)
		return localcluster.Addresses{RESP: port[6379], Cluster: port[6380], HTTP: port[8080]}
	}

	service := &corev1.Service{}
	gomega.Expect(kc.env.Client.Get(ctx, kc.Key(), service)).To(gomega.Succeed())
	e := &NodePorts{service: at(service), tls: portsOf(service)[6389]}
	for n := range pods {
		// As inside Kubernetes, a redirected client reaches the pod even if it is not ready.
		s := &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: kc.PodName(n) + "-outside"},
			Spec: corev1.ServiceSpec{
				Type: corev1.ServiceTypeNodePort, PublishNotReadyAddresses: true,
				Selector: map[string]string{"statefulset.kubernetes.io/pod-name": kc.PodName(n)},
			},
		}
		for _, p := range service.Spec.Ports {
			s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Name: p.Name, Port: p.Port, TargetPort: p.TargetPort})
		}
		gomega.Expect(kc.env.Client.Create(ctx, s)).To(gomega.Succeed())
		e.pods = append(e.pods, at(s))
	}
	return e
}

// Addresses returns the addresses of the Service, followed by those of the given number of pods.
func (p *NodePorts) Addresses(pods int) []localcluster.Addresses {
	return append([]localcluster.Addresses{p.service}, p.pods[:pods]...)
}

// TLS returns the address of the Service for Redis clients with TLS.
func (p *NodePorts) TLS() string { return p.tls }

// Resolve maps the address that a node announces to Redis Cluster clients to its external address, or "" if it has
// none.
func (p *NodePorts) Resolve(announced string) string {
	pod, _, _ := strings.Cut(announced, ".")
	n, err := strconv.Atoi(pod[strings.LastIndex(pod, "-")+1:])
	if err != nil || n >= len(p.pods) {
		return ""
	}
	return p.pods[n].Cluster
}
