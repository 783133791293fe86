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

// Entrances are how a program beside Kubernetes reaches a KVCluster and each of its
// nodes: ports of the control plane, which no scenario touches.
type Entrances struct {
	service localcluster.Addresses
	pods    []localcluster.Addresses // by ordinal
}

// Open makes the entrances of a KVCluster whose Service is of the type NodePort, for as
// many pods, whether they are there yet or not.
func (d *Demo) Open(ctx context.Context, pods int) *Entrances {
	var controls corev1.NodeList
	gomega.Expect(d.env.Client.List(ctx, &controls, client.HasLabels{"node-role.kubernetes.io/control-plane"})).To(gomega.Succeed())
	gomega.Expect(controls.Items).NotTo(gomega.BeEmpty(), "a control plane")
	addresses := controls.Items[0].Status.Addresses
	i := slices.IndexFunc(addresses, func(a corev1.NodeAddress) bool { return a.Type == corev1.NodeInternalIP })
	gomega.Expect(i).To(gomega.BeNumerically(">=", 0), "an address of the control plane")
	at := func(s *corev1.Service) localcluster.Addresses {
		port := map[int32]string{}
		for _, p := range s.Spec.Ports {
			gomega.Expect(p.NodePort).NotTo(gomega.BeZero(), "the Service %s has a port of the Kubernetes nodes for %d", s.Name, p.Port)
			port[p.Port] = net.JoinHostPort(addresses[i].Address, strconv.Itoa(int(p.NodePort)))
		}
		return localcluster.Addresses{RESP: port[6379], Cluster: port[6380], HTTP: port[8080]}
	}

	service := &corev1.Service{}
	gomega.Expect(d.env.Client.Get(ctx, d.Key(), service)).To(gomega.Succeed())
	e := &Entrances{service: at(service)}
	for n := range pods {
		// Who was sent to a pod reaches it as in Kubernetes itself: whether it is ready or not.
		s := &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: d.PodName(n) + "-outside"},
			Spec: corev1.ServiceSpec{
				Type: corev1.ServiceTypeNodePort, PublishNotReadyAddresses: true,
				Selector: map[string]string{"statefulset.kubernetes.io/pod-name": d.PodName(n)},
			},
		}
		for _, p := range service.Spec.Ports {
			s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Name: p.Name, Port: p.Port, TargetPort: p.TargetPort})
		}
		gomega.Expect(d.env.Client.Create(ctx, s)).To(gomega.Succeed())
		e.pods = append(e.pods, at(s))
	}
	return e
}

// Addresses are those of the Service and of the first pods.
func (e *Entrances) Addresses(pods int) []localcluster.Addresses {
	return append([]localcluster.Addresses{e.service}, e.pods[:pods]...)
}

// Reach returns the entrance that leads to the address that a node announces to clients
// of Redis Cluster, or "" if there is none.
func (e *Entrances) Reach(announced string) string {
	pod, _, _ := strings.Cut(announced, ".")
	n, err := strconv.Atoi(pod[strings.LastIndex(pod, "-")+1:])
	if err != nil || n >= len(e.pods) {
		return ""
	}
	return e.pods[n].Cluster
}
