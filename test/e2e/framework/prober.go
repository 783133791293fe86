package framework

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/test/exposure/probe"
)

// ListeningAddresses returns the address of every port on which a node listens, declared or not, and those of the Service. No other
// KVCluster may be running.
func (kc *Cluster) ListeningAddresses(ctx context.Context) (addresses []string) {
	pods, err := kc.Pods(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	for _, pod := range pods {
		tables, err := kc.env.OnNode(ctx, pod.Spec.NodeName, "sh", "-c", `cat /proc/$(pgrep --exact --newest kvnode)/net/tcp*`)
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
		for _, port := range probe.ListeningPorts(tables) {
			addresses = append(addresses, fmt.Sprint(pod.Status.PodIP, ":", port))
		}
	}
	service := &corev1.Service{}
	gomega.Expect(kc.env.Client.Get(ctx, kc.Key(), service)).To(gomega.Succeed())
	for _, port := range service.Spec.Ports {
		addresses = append(addresses, fmt.Sprint(service.Spec.ClusterIP, ":", port.Port))
	}
	return addresses
}

// Probe runs test/e2e/prober in a pod of another namespace, and returns its results by address.
func (e *Environment) Probe(ctx context.Context, addresses []string) (results map[string]probe.Result) {
	routes, err := probe.Routes(e.Root)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	pod := supportPod(metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, GenerateName: "prober-"}, corev1.Container{
		Name: "prober", Image: e.SupportImage, Command: []string{"/prober", strings.Join(routes, " ")}, Args: addresses,
	})
	gomega.Expect(e.Client.Create(ctx, pod)).To(gomega.Succeed())
	defer func() { gomega.Expect(e.Client.Delete(context.WithoutCancel(ctx), pod)).To(gomega.Succeed()) }()
	Within(ctx, Probed, func(g gomega.Gomega) {
		g.Expect(e.Client.Get(ctx, client.ObjectKeyFromObject(pod), pod)).To(gomega.Succeed())
		g.Expect(pod.Status.Phase).To(gomega.BeElementOf(corev1.PodSucceeded, corev1.PodFailed))
	})
	out, err := e.Kubectl(ctx, "--namespace", pod.Namespace, "logs", pod.Name)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	gomega.Expect(json.Unmarshal([]byte(out), &results)).To(gomega.Succeed(), out)
	return results
}
