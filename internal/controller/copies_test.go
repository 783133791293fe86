package controller

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Declare implements cluster.OriginAdmin. The node takes over at once if it is asked to.
func (n *fakeNode) Declare(_ context.Context, d cluster.Declaration) (status *cluster.OriginStatus, _ error) {
	n.kube.withNodeState(func(k *fakeKube) {
		status = &cluster.OriginStatus{Declared: d, Hold: k.origin.Hold}
		if d.TakeOver {
			status.Declared.TakeOver, status.Hold = false, nil
		}
		k.origin = status
	})
	return status, nil
}

func TestOperatorTellsNodesWhereTheyRun(t *testing.T) {
	ctx, e := newTestEnv(t)
	declared := func() (d cluster.Declaration) {
		e.kube.withNodeState(func(k *fakeKube) { d = k.origin.Declared })
		return d
	}
	e.kube.withNodeState(func(k *fakeKube) { k.origin = &cluster.OriginStatus{} })
	e.create(ctx, `{nodes: 1, replicationFactor: 1}`)
	kvc, record := e.waitConverged(ctx), &corev1.ConfigMap{}
	e.Expect(api.Get(ctx, e.key("demo-map"), record)).To(Succeed())
	claim := &corev1.PersistentVolumeClaim{}
	e.Expect(api.Get(ctx, e.key("data-demo-0"), claim)).To(Succeed())
	want := cluster.Declaration{ClusterID: kvc.Status.ClusterID, Site: string(record.UID), Volume: string(claim.UID)}
	e.Eventually(declared).Should(Equal(want))

	e.kube.withNodeState(func(k *fakeKube) {
		k.origin = &cluster.OriginStatus{Hold: &cluster.BackupProblem{Reason: cluster.BackupCopy, Message: "run 'kvctl takeover'"}}
	})
	requestTakeover := func(uid string, drill bool) {
		e.Eventually(func() error {
			c := e.get(ctx)
			metav1.SetMetaDataAnnotation(&c.ObjectMeta, objects.AnnotationTakeOver, uid)
			c.Spec.Drill = drill
			return api.Update(ctx, c)
		}).Should(Succeed())
	}
	requestTakeover("inherited from the original", true)
	want.Original, want.Drill = "another place, for all that the operator knows", true
	e.Eventually(declared).Should(Equal(want))
	e.Expect(e.waitCondition(ctx, v1alpha1.ConditionHoldsBack, "True CopyOfVolumes")).To(ContainSubstring("kubectl kv takeover"))

	requestTakeover(string(kvc.UID), false)
	e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
		g.Expect(c.Annotations).NotTo(HaveKey(objects.AnnotationTakeOver))
		g.Expect(meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionHoldsBack)).To(BeNil())
	})
}
