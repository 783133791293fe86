package controller

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// waitDegraded waits until Degraded is True with the given text in its message.
func (e *testEnv) waitDegraded(ctx context.Context, what string) {
	e.t.Helper()
	e.Eventually(func(g Gomega) {
		degraded := meta.FindStatusCondition(e.get(ctx).Status.Conditions, v1alpha1.ConditionDegraded)
		g.Expect(degraded).NotTo(BeNil())
		g.Expect(string(degraded.Status) + " " + degraded.Message).To(And(HavePrefix("True"), ContainSubstring(what)))
	}).Should(Succeed())
}

func TestRevertingMistakes(t *testing.T) {
	t.Parallel()
	t.Run("in spec.image can be reverted, even if the cluster was created with it", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.kube.set(func(k *fakeKube) { k.badImages["ringkv:broken"] = true })
		setImage := func(image string) {
			b.t.Helper()
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = image })
		}
		b.create(ctx, `{image: "ringkv:broken"}`)
		b.waitDegraded(ctx, "ImagePullBackOff")
		setImage("")
		b.Expect(b.waitConverged(ctx).Status.Image).To(Equal("ringkv:one"), "the operator's default")

		setImage("ringkv:two")
		b.Eventually(func() string { return b.get(ctx).Status.FallbackImage }).Should(Equal("ringkv:two"))
		before := b.pods(ctx)
		b.kube.set(func(k *fakeKube) { k.badImages[flakyImage] = true })
		setImage(flakyImage)
		b.waitDegraded(ctx, "ImagePullBackOff")
		setImage("")
		b.Expect(b.waitConverged(ctx).Status.Image).To(Equal("ringkv:two"), "the last working image")
		after := b.pods(ctx)
		b.Expect(after["demo-0"]).To(Equal(before["demo-0"]))
		b.Expect(after["demo-1"]).To(Equal(before["demo-1"]))
	})

	t.Run("in the storage class can be corrected until volumes are provisioned", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.allowDataLoss = true // a node that never ran has no data to lose
		wait := func(waitReason bool) {
			b.kube.set(func(k *fakeKube) {
				for _, pod := range []string{"demo-0", "demo-1", "demo-2"} {
					k.unschedulable[pod] = waitReason
				}
			})
		}
		wait(true)
		b.create(ctx, `{storage: {storageClassName: gold, size: 10Ti}}`)
		b.waitDegraded(ctx, "data-demo-0; data-demo-1; data-demo-2: no volume yet, because StorageClass gold does not exist")
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
			s.Storage.StorageClassName, s.Storage.Size = nil, resource.MustParse("1Gi")
		})
		// asks checks the size and class that every claim requests.
		requests := func(g Gomega, size string, class *string) {
			var set appsv1.StatefulSet
			g.Expect(api.Get(ctx, b.key("demo"), &set)).To(Succeed())
			var claims corev1.PersistentVolumeClaimList
			g.Expect(api.List(ctx, &claims, client.InNamespace(b.ns))).To(Succeed())
			g.Expect(claims.Items).To(HaveLen(3))
			for _, c := range append(claims.Items, set.Spec.VolumeClaimTemplates...) {
				g.Expect(c.Spec.StorageClassName).To(Equal(class))
				g.Expect(c.Spec.Resources.Requests.Storage().String()).To(Equal(size))
			}
		}
		b.Eventually(func(g Gomega) { requests(g, "1Gi", nil) }).Should(Succeed())

		t.Log("deleting and recreating the KVCluster")
		gold := "gold"
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.StorageClassName = &gold })
		b.Eventually(func(g Gomega) { requests(g, "1Gi", &gold) }).Should(Succeed())
		b.Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		b.Expect(b.claims(ctx)).To(HaveLen(3))
		b.collectGarbage(ctx)
		b.create(ctx, "")
		b.Eventually(func(g Gomega) { requests(g, "1Gi", nil) }).Should(Succeed())
		wait(false)
		b.waitConverged(ctx)
	})

	t.Run("in the volume size can be reverted if the volumes were not expanded", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "")
		b.Expect(b.waitConverged(ctx).Status.StorageSize.String()).To(Equal("1Gi"))
		resize := func(size string) {
			b.t.Helper()
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.Size = resource.MustParse(size) })
		}
		resize("10Ti")
		b.waitDegraded(ctx, "data-demo-0; data-demo-1; data-demo-2: cannot expand from 1Gi to 10Ti")
		resize("1Gi")
		b.waitConverged(ctx)
	})
}
