package e2e

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// invalidChange is a spec change that must be rejected with an error containing reason.
type invalidChange struct {
	name   string
	apply  func(ctx context.Context, cluster *framework.Cluster) error
	reason string
}

func change(edit func(*v1alpha1.KVClusterSpec)) func(context.Context, *framework.Cluster) error {
	return func(ctx context.Context, cluster *framework.Cluster) error { return cluster.UpdateSpec(ctx, edit) }
}

var invalidChanges = []invalidChange{
	{"more replicas than nodes", change(func(s *v1alpha1.KVClusterSpec) { s.ReplicationFactor = 5 }),
		"replicationFactor must not be larger than nodes"},
	{"kubectl scale below the replication factor", func(ctx context.Context, cluster *framework.Cluster) error {
		_, err := cluster.Scale(ctx, 2)
		return err
	}, "lower replicationFactor first"},
	{"kubectl scale to zero", func(ctx context.Context, cluster *framework.Cluster) error {
		_, err := cluster.Scale(ctx, 0)
		return err
	}, "greater than or equal to 1"},
	{"smaller volumes", change(func(s *v1alpha1.KVClusterSpec) { s.Storage.Size = resource.MustParse("512Mi") }), "may only grow"},
	{"an invalid partition count", change(func(s *v1alpha1.KVClusterSpec) { s.Partitions = 12 }), "spec.partitions"},
	{"a reserved volume name", change(func(s *v1alpha1.KVClusterSpec) { s.Pod.Volumes = []corev1.Volume{{Name: "data"}} }), "pod.volumes"},
	{"an unknown read mode", change(func(s *v1alpha1.KVClusterSpec) { s.Reads = "Dirty" }), "spec.reads"},
}

func invalidChangeSpecs() {
	It("rejects invalid changes with a reason and keeps its data", Label("refuse"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		recorder.UnderLoad(ctx, cluster, "invalid changes", framework.MaxPause, func() {
			before := cluster.Placement(ctx)
			generation := cluster.MustGet(ctx).Generation
			for _, w := range invalidChanges {
				framework.Step("%s", w.name)
				err := w.apply(ctx, cluster)
				Expect(err).To(HaveOccurred(), w.name)
				Expect(err.Error()).To(ContainSubstring(w.reason), w.name)
			}
			Expect(cluster.MustGet(ctx).Generation).To(Equal(generation), "the spec is unchanged")
			cluster.WaitRebalanced(ctx, framework.SpecRejected)
			Expect(cluster.Placement(ctx)).To(Equal(before), "placement")
		})
	}, SpecTimeout(5*time.Minute))
}

func statefulSetSpecs() {
	It("reverts manual scaling of the StatefulSet", Label("refuse", "statefulset"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		members := nodeIDs(ctx, cluster)
		for _, step := range []struct{ name, replicas string }{
			{"kubectl scale sts to 2", "2"},
			{"kubectl scale sts to 5", "5"},
		} {
			recorder.UnderLoad(ctx, cluster, step.name, framework.MaxPause, func() {
				before := cluster.Placement(ctx)
				scale := []string{"--namespace", framework.Namespace, "scale", "statefulset/" + cluster.Name, "--replicas=" + step.replicas}
				_, err := env.Kubectl(ctx, scale...)
				Expect(err).To(MatchError(ContainSubstring("kubectl scale kvcluster/" + cluster.Name)))
				// Without the admission policy, the request succeeds. Simulate that by impersonating the operator.
				_, err = env.Kubectl(ctx, append(scale, "--as=system:serviceaccount:"+framework.OperatorNamespace+":ringkv",
					"--as-group=system:masters")...)
				Expect(err).NotTo(HaveOccurred())
				framework.Within(ctx, framework.StatefulSetRepaired, func(g Gomega) {
					sts, err := cluster.StatefulSet(ctx)
					g.Expect(err).NotTo(HaveOccurred())
					g.Expect(*sts.Spec.Replicas).To(BeEquivalentTo(3), "replicas of the StatefulSet")
				})
				// A pod may already be terminating, so wait for its replacement too.
				framework.Within(ctx, framework.PodReady, func(g Gomega) {
					sts, err := cluster.StatefulSet(ctx)
					g.Expect(err).NotTo(HaveOccurred())
					g.Expect(sts.Status.ObservedGeneration).To(Equal(sts.Generation), "the StatefulSet controller has observed the change")
					g.Expect(sts.Status.ReadyReplicas).To(BeEquivalentTo(3), "ready pods")
					view, err := cluster.View(ctx)
					g.Expect(err).NotTo(HaveOccurred())
					g.Expect(view.Pods).To(HaveLen(3))
					for _, p := range view.Pods {
						g.Expect(p.DeletionTimestamp).To(BeNil(), p.Name+" is terminating")
					}
					g.Expect(view.Errors).To(BeEmpty(), "unreachable nodes")
				})
				cluster.WaitRebalanced(ctx, framework.PodReady)
				Expect(cluster.Placement(ctx)).To(Equal(before), "placement")
				Expect(nodeIDs(ctx, cluster)).To(Equal(members), "the same nodes on the same volumes")
			})
		}
	}, SpecTimeout(8*time.Minute))
}

// volumeExpansionSpecs must run after all scenarios that need a healthy KVCluster. Volume sizes can only grow, so its
// unsatisfiable change cannot be reverted.
func volumeExpansionSpecs() {
	It("keeps serving and reports that its storage class cannot expand volumes", Label("refuse", "grow"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)
		claims, err := cluster.Claims(ctx)
		Expect(err).NotTo(HaveOccurred())
		for _, claim := range claims {
			class := &storagev1.StorageClass{}
			Expect(env.Client.Get(ctx, client.ObjectKey{Name: *claim.Spec.StorageClassName}, class)).To(Succeed())
			if class.AllowVolumeExpansion != nil && *class.AllowVolumeExpansion {
				Skip("the default storage class allows volume expansion")
			}
		}
		recorder.UnderLoad(ctx, cluster, "volume expansion refused", framework.MaxPause, func() {
			Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.Size = resource.MustParse("2Gi") })).To(Succeed())
			framework.Within(ctx, framework.SpecRejected, func(g Gomega) {
				c, err := cluster.Get(ctx)
				g.Expect(err).NotTo(HaveOccurred())
				degraded := meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionDegraded)
				g.Expect(degraded).NotTo(BeNil())
				g.Expect(degraded.Status).To(Equal(metav1.ConditionTrue))
				g.Expect(degraded.Message).To(ContainSubstring("class"), "the message explains the cause")
			})
			cluster.WaitAvailable(ctx, framework.SpecRejected)
		})
	}, SpecTimeout(5*time.Minute))
}

// nodeIDs returns the members' node IDs, keyed by pod name.
func nodeIDs(ctx context.Context, cluster *framework.Cluster) map[string]string {
	ids := map[string]string{}
	for pod, s := range cluster.MustView(ctx).Statuses {
		ids[pod] = string(s.Node)
	}
	return ids
}
