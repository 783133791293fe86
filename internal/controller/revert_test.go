package controller

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

var _ = Describe("A mistake in a KVCluster", func() {
	var b *testEnv
	BeforeEach(func(ctx context.Context) { b = newTestEnv(ctx) })

	// waitDegraded waits until Degraded is True with the given text in its message.
	waitDegraded := func(ctx context.Context, what string) {
		GinkgoHelper()
		Eventually(func(g Gomega) {
			degraded := meta.FindStatusCondition(b.get(ctx).Status.Conditions, v1alpha1.ConditionDegraded)
			g.Expect(degraded).NotTo(BeNil())
			g.Expect(string(degraded.Status) + " " + degraded.Message).To(And(HavePrefix("True"), ContainSubstring(what)))
		}).Should(Succeed())
	}

	It("in spec.image can be reverted, even if the cluster was created with it", func(ctx context.Context) {
		b.kube.set(func(k *fakeKube) { k.badImages["ringkv:broken"] = true })
		setImage := func(image string) {
			GinkgoHelper()
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = image })
		}
		b.create(ctx, `{image: "ringkv:broken"}`)
		waitDegraded(ctx, "ImagePullBackOff")
		setImage("")
		Expect(b.waitConverged(ctx).Status.Image).To(Equal("ringkv:one"), "the operator's default")

		setImage("ringkv:two")
		Eventually(func() string { return b.get(ctx).Status.FallbackImage }).Should(Equal("ringkv:two"))
		before := b.pods(ctx)
		setImage("ringkv:broken")
		waitDegraded(ctx, "ImagePullBackOff")
		setImage("")
		Expect(b.waitConverged(ctx).Status.Image).To(Equal("ringkv:two"), "the last working image")
		after := b.pods(ctx)
		Expect(after["demo-0"]).To(Equal(before["demo-0"]))
		Expect(after["demo-1"]).To(Equal(before["demo-1"]))
	})

	It("in the storage class can be corrected until volumes are provisioned", func(ctx context.Context) {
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
		waitDegraded(ctx, "data-demo-0; data-demo-1; data-demo-2: no volume yet, because StorageClass gold does not exist")
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
			s.Storage.StorageClassName, s.Storage.Size = nil, resource.MustParse("1Gi")
		})
		// asks checks the size and class that every claim requests.
		asks := func(g Gomega, size string, class *string) {
			var set appsv1.StatefulSet
			g.Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: "demo"}, &set)).To(Succeed())
			var claims corev1.PersistentVolumeClaimList
			g.Expect(api.List(ctx, &claims, client.InNamespace(b.ns))).To(Succeed())
			g.Expect(claims.Items).To(HaveLen(3))
			for _, c := range append(claims.Items, set.Spec.VolumeClaimTemplates...) {
				g.Expect(c.Spec.StorageClassName).To(Equal(class))
				g.Expect(c.Spec.Resources.Requests.Storage().String()).To(Equal(size))
			}
		}
		Eventually(func(g Gomega) { asks(g, "1Gi", nil) }).Should(Succeed())

		By("deleting and recreating the KVCluster")
		gold := "gold"
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.StorageClassName = &gold })
		Eventually(func(g Gomega) { asks(g, "1Gi", &gold) }).Should(Succeed())
		Expect(api.Delete(ctx, b.get(ctx))).To(Succeed())
		b.waitDeleted(ctx)
		Expect(b.claims(ctx)).To(HaveLen(3))
		b.collectGarbage(ctx)
		b.create(ctx, "")
		Eventually(func(g Gomega) { asks(g, "1Gi", nil) }).Should(Succeed())
		wait(false)
		b.waitConverged(ctx)
	})

	It("in the volume size can be reverted if the volumes were not expanded", func(ctx context.Context) {
		b.create(ctx, "")
		Expect(b.waitConverged(ctx).Status.StorageSize.String()).To(Equal("1Gi"))
		resize := func(size string) {
			GinkgoHelper()
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.Size = resource.MustParse(size) })
		}
		resize("10Ti")
		waitDegraded(ctx, "data-demo-0; data-demo-1; data-demo-2: cannot expand from 1Gi to 10Ti")
		resize("1Gi")
		b.waitConverged(ctx)
	})
})
