package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

func crashSpecs() {
	It("keeps serving when a leader's pod is deleted", Label("crash"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "leader's pod deleted", framework.MaxPause, func() {
			victim := busiestPod(ctx, cluster)
			framework.Step("delete the pod %s", victim.Name)
			Expect(env.Client.Delete(ctx, victim)).To(Succeed())
			cluster.WaitReplaced(ctx, framework.PodReady, victim)
			cluster.WaitRebalanced(ctx, framework.PodReady)
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(6*time.Minute))

	It("keeps serving when a leader's process is killed", Label("crash"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "leader's kvnode killed (-9)", framework.MaxPause, func() {
			victim := busiestPod(ctx, cluster)
			framework.Step("kill kvnode in %s", victim.Name)
			Expect(env.Signal(ctx, victim, "SIGKILL")).To(Succeed())
			cluster.WaitRestarted(ctx, framework.ContainerRestarted, victim)
			cluster.WaitRebalanced(ctx, framework.PodReady)
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(6*time.Minute))

	// This replaces the pods between the two kills. The kubelet would delay the second restart of a container.
	It("keeps every acknowledged write when it is stopped and started", Label("crash", "all"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "stopped and started", framework.NoLimit, func() {
			runMaintenance(ctx, cluster, "stop")
			Expect(cluster.Pods(ctx)).To(BeEmpty(), "pods of a stopped cluster")
			runMaintenance(ctx, cluster, "start")
			cluster.WaitRebalanced(ctx, framework.AllPodsReady)
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(8*time.Minute))

	It("keeps every acknowledged write when all its processes are killed at once", Label("crash", "all"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "all kvnodes killed (-9)", framework.NoLimit, func() {
			pods, err := cluster.Pods(ctx)
			Expect(err).NotTo(HaveOccurred())
			framework.Step("kill -9 all %d kvnodes", len(pods))
			var all sync.WaitGroup
			errs := make([]error, len(pods))
			for i := range pods {
				all.Go(func() { errs[i] = env.Signal(ctx, &pods[i], "SIGKILL") })
			}
			all.Wait()
			Expect(errs).To(HaveEach(BeNil()))
			for i := range pods {
				cluster.WaitRestarted(ctx, framework.AllPodsReady, &pods[i])
			}
			cluster.WaitRebalanced(ctx, framework.AllPodsReady)
			cluster.ExpectTopology(ctx)
		})
	}, SpecTimeout(6*time.Minute))
}

// runMaintenance runs a kubectl kv maintenance command, which blocks until the operation completes.
func runMaintenance(ctx context.Context, cluster *framework.Cluster, args ...string) {
	framework.Step("kubectl kv %s", strings.Join(args, " "))
	out, err := env.Kvctl(ctx, append([]string{"--namespace", framework.Namespace, "--cluster", cluster.Name}, args...)...)
	Expect(err).NotTo(HaveOccurred())
	AddReportEntry("kubectl kv "+args[0], out)
}

func volumeLossSpecs() {
	It("rebuilds a node whose volume is replaced, and blocks drains until then", Label("volume"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "volume replaced", framework.MaxPause, func() {
			victim := busiestPod(ctx, cluster)
			before := cluster.MustView(ctx)
			lost := before.Statuses[victim.Name].Node
			claims, err := cluster.Claims(ctx)
			Expect(err).NotTo(HaveOccurred())
			claim := claims[victim.Name]

			limitCopying(ctx, cluster, ptr.To(resource.MustParse("1Ki")))
			var replaced sync.WaitGroup
			defer replaced.Wait()
			replaced.Go(func() {
				defer GinkgoRecover()
				runMaintenance(ctx, cluster, "replacevolume", victim.Name)
			})
			expectDrainsBlocked(ctx, cluster, victim)
			replaced.Wait()
			cluster.WaitRebalanced(ctx, framework.VolumeReplaced)
			cluster.ExpectTopology(ctx)

			claims, err = cluster.Claims(ctx)
			Expect(err).NotTo(HaveOccurred())
			Expect(claims).To(HaveKey(victim.Name))
			Expect(claims[victim.Name].UID).NotTo(Equal(claim.UID), "the claim was recreated")
			after := cluster.MustView(ctx)
			Expect(after.Statuses[victim.Name].Node).NotTo(Equal(lost), "the node is a new member")
			Expect(after.PodOf(lost)).To(BeEmpty())
			Expect(after.VoterCount(victim.Name)).To(Equal(after.Partitions()), "the node has a replica of every partition")
		})
	}, SpecTimeout(8*time.Minute))
}

// limitCopying sets the rate at which replicas are copied, or removes the limit.
func limitCopying(ctx context.Context, cluster *framework.Cluster, bytesPerSecond *resource.Quantity) {
	Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Rebalance.BytesPerSecond = bytesPerSecond })).To(Succeed())
}

// expectDrainsBlocked checks that no other node can be drained while the successor of a pod is ready but not filled. It then lets
// the copying run at full speed.
func expectDrainsBlocked(ctx context.Context, cluster *framework.Cluster, old *corev1.Pod) {
	defer limitCopying(ctx, cluster, nil)
	framework.Within(ctx, framework.PodReady, func(g Gomega) {
		pod, err := cluster.Pod(ctx, old.Name)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(pod.UID).NotTo(Equal(old.UID))
		budget := &policyv1.PodDisruptionBudget{}
		g.Expect(env.Client.Get(ctx, client.ObjectKey{Namespace: old.Namespace, Name: cluster.Name + "-nodes"}, budget)).To(Succeed())
		g.Expect(budget.Status.CurrentHealthy).To(BeEquivalentTo(3))
	})
	pods, err := cluster.Pods(ctx)
	Expect(err).NotTo(HaveOccurred())
	other := pods[slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Name != old.Name })].Spec.NodeName
	framework.Step("kubectl drain %s is refused while %s is being filled", other, old.Name)
	defer env.Uncordon(ctx)
	out, err := env.Drain(ctx, other, 3*time.Second, "app.kubernetes.io/instance="+cluster.Name)
	Expect(err).To(HaveOccurred())
	Expect(out).To(ContainSubstring("disruption budget"))
}

// loseVolume deletes a pod with its volume claim, and prevents a rescue.
func loseVolume(ctx context.Context, cluster *framework.Cluster, pod *corev1.Pod) error {
	claims, err := cluster.Claims(ctx)
	if err != nil {
		return err
	}
	claim := claims[pod.Name]
	if claim == nil {
		return fmt.Errorf("%s has no volume claim", pod.Name)
	}
	before := claim.DeepCopy()
	metav1.SetMetaDataAnnotation(&claim.ObjectMeta, objects.AnnotationAllowDeletion, "true")
	if err := env.Client.Patch(ctx, claim, client.MergeFrom(before)); err != nil {
		return err
	}
	if err := env.Client.Delete(ctx, claim); err != nil {
		return err
	}
	release := fmt.Appendf(nil, `{"metadata":{"$deleteFromPrimitiveList/finalizers":[%q]}}`, objects.FinalizerHoldsData)
	err = env.Client.Patch(ctx, claim, client.RawPatch(types.StrategicMergePatchType, release))
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	return client.IgnoreNotFound(env.Client.Delete(ctx, pod, client.GracePeriodSeconds(1)))
}

// busiestPod returns the pod whose node leads the most partitions.
func busiestPod(ctx context.Context, cluster *framework.Cluster) *corev1.Pod {
	name := cluster.MustView(ctx).BusiestPod()
	Expect(name).NotTo(BeEmpty(), "a node that leads a partition")
	pod, err := cluster.Pod(ctx, name)
	Expect(err).NotTo(HaveOccurred())
	return pod
}
