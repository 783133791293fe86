package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// The shared KVCluster has framework.PlatformSettings, which the first two specs check.

func arbitraryUserSpecs() {
	It("runs as an arbitrary user", Label("platform", "uid"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		pod, err := cluster.Pod(ctx, cluster.PodName(0))
		Expect(err).NotTo(HaveOccurred())
		claims, err := cluster.Claims(ctx)
		Expect(err).NotTo(HaveOccurred())
		var volume corev1.PersistentVolume
		Expect(env.Client.Get(ctx, client.ObjectKey{Name: claims[pod.Name].Spec.VolumeName}, &volume)).To(Succeed())
		Expect(volume.Spec.HostPath).NotTo(BeNil(), "kind provisions hostPath volumes")
		owners, err := env.OnNode(ctx, pod.Spec.NodeName,
			"find", volume.Spec.HostPath.Path, "-ignore_readdir_race", "-type", "f", "-printf", `%U\n`)
		Expect(err).NotTo(HaveOccurred())
		Expect(strings.Fields(owners)).To(HaveEach(strconv.Itoa(framework.ArbitraryUID)), "owners of the node's files")
	}, SpecTimeout(4*time.Minute))
}

func externalAccessSpecs() {
	It("serves a cluster client outside Kubernetes through node ports, with TLS", Label("platform", "external"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		var addresses []string
		for i, member := range cluster.MustGet(ctx).Status.Members {
			pod, err := cluster.Pod(ctx, member.Name)
			Expect(err).NotTo(HaveOccurred())
			Expect(member.ExternalAddress).To(Equal(net.JoinHostPort(pod.Status.HostIP, strconv.Itoa(framework.FirstNodePort+i))))
			addresses = append(addresses, member.ExternalAddress)
		}
		Expect(addresses).To(HaveLen(3))
		config := &tls.Config{RootCAs: x509.NewCertPool()}
		Expect(config.RootCAs.AppendCertsFromPEM(secret(ctx, "demo-tls").Data["ca.crt"])).To(BeTrue())

		framework.Step("check the addresses that each node announces")
		for _, address := range addresses {
			node := redis.NewClient(&redis.Options{Addr: address, TLSConfig: config})
			defer node.Close()
			framework.Within(ctx, framework.CertificateLoaded, func(g Gomega) { g.Expect(node.Ping(ctx).Err()).To(Succeed()) })
			nodes, err := node.ClusterNodes(ctx).Result()
			Expect(err).NotTo(HaveOccurred())
			var announced []string
			for line := range strings.Lines(strings.TrimSpace(nodes)) {
				address, _, _ := strings.Cut(strings.Fields(line)[1], "@")
				announced = append(announced, address)
			}
			Expect(announced).To(ConsistOf(addresses))
		}

		framework.Step("write and read with a cluster client that knows one address")
		outside := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses[:1], TLSConfig: config})
		defer outside.Close()
		for i := range 50 {
			key := fmt.Sprintf("outside:%d", i)
			Expect(outside.Set(ctx, key, i, 0).Err()).To(Succeed())
			Expect(outside.GetDel(ctx, key).Int()).To(Equal(i))
		}
	}, SpecTimeout(6*time.Minute))
}

func storageClassSpecs() {
	It("moves to another storage class under load", Label("platform", "storageclass"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		var standard storagev1.StorageClass
		Expect(env.Client.Get(ctx, client.ObjectKey{Name: "standard"}, &standard)).To(Succeed())
		other := standard
		other.ObjectMeta = metav1.ObjectMeta{Name: otherStorageClass}
		Expect(client.IgnoreAlreadyExists(env.Client.Create(ctx, &other))).To(Succeed())

		recorder.UnderLoad(ctx, cluster, "storage class changed", framework.MaxPause, func() {
			framework.Step("storageClassName: %s", other.Name)
			Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.StorageClassName = &other.Name })).To(Succeed())
			cluster.WaitRebalanced(ctx, framework.VolumesMoved)
			Expect(cluster.Claims(ctx)).To(And(HaveLen(3), HaveEach(HaveField("Spec.StorageClassName", HaveValue(Equal(other.Name))))))
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(12*time.Minute))
}

// otherStorageClass is a copy of kind's default class.
const otherStorageClass = "ringkv-e2e"

// kind has no metrics server, so the spec drives the autoscaler through its bounds. That uses the same scale subresource.
func autoscalerSpecs() {
	It("is scaled by whole zones by the example HorizontalPodAutoscaler", Label("platform", "autoscaler"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		keepPartitions(ctx, cluster)
		kubectl := func(ctx context.Context, args ...string) {
			GinkgoHelper()
			_, err := env.Kubectl(ctx, append([]string{"--namespace", framework.Namespace}, args...)...)
			Expect(err).NotTo(HaveOccurred())
		}
		Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.NodesMultipleOf = 3 })).To(Succeed())
		kubectl(ctx, "apply", "--filename", "config/samples/autoscaler.yaml")
		for _, step := range []struct{ recommended, perZone int }{{4, 2}, {3, 1}} {
			recorder.UnderLoad(ctx, cluster, fmt.Sprintf("autoscaled to %d", 3*step.perZone), framework.MaxPause, func() {
				framework.Step("make the autoscaler request %d nodes", step.recommended)
				kubectl(ctx, "patch", "hpa/demo", "--patch", fmt.Sprintf(`{"spec":{"minReplicas":%d,"maxReplicas":%[1]d}}`, step.recommended))
				framework.Within(ctx, framework.Autoscaled, func(g Gomega) {
					g.Expect(cluster.MustGet(ctx).Spec.Nodes).To(BeEquivalentTo(step.recommended))
				})
				cluster.WaitRebalanced(ctx, framework.Rebalanced)
				cluster.ExpectTopology(ctx)
				perZone := map[string]int{}
				for _, member := range cluster.MustGet(ctx).Status.Members {
					perZone[member.Zone]++
				}
				Expect(perZone).To(And(HaveLen(3), HaveEach(step.perZone)), "nodes per zone")
			})
		}
		kubectl(ctx, "delete", "hpa/demo")
		Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.NodesMultipleOf = 0 })).To(Succeed())
	}, SpecTimeout(10*time.Minute))
}
