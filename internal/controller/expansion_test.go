package controller

import (
	"context"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// expandWith creates a cluster and raises its storage.size. Its claims then get the given condition.
func (e *testEnv) expandWith(ctx context.Context, conditionType corev1.PersistentVolumeClaimConditionType) {
	class := &storagev1.StorageClass{Provisioner: "test", AllowVolumeExpansion: new(true)}
	class.Name = "grows-" + e.ns
	e.Expect(api.Create(ctx, class)).To(Succeed())
	e.create(ctx, fmt.Sprintf(`{storage: {storageClassName: %s}}`, class.Name))
	e.waitConverged(ctx)
	since := metav1.NewTime(time.Now().Truncate(time.Second).Add(time.Second)) // after the pods, whose timestamps are in seconds
	e.kube.set(func(k *fakeKube) {
		k.expansion = &corev1.PersistentVolumeClaimCondition{
			Type: conditionType, Status: corev1.ConditionTrue, LastTransitionTime: since,
		}
	})
	e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.Size = resource.MustParse("2Gi") })
	e.Eventually(time.Now).Should(BeTemporally(">", since.Time))
}

func TestVolumeExpansion(t *testing.T) {
	t.Parallel()
	t.Run("that needs a new mount restarts each pod once", func(t *testing.T) {
		ctx, e := newTestEnv(t)
		e.expandWith(ctx, corev1.PersistentVolumeClaimFileSystemResizePending)
		e.waitCondition(ctx, v1alpha1.ConditionProgressing, "True ResizingVolumes")
		before := e.pods(ctx)
		e.advanceClock(ctx, 4*time.Minute)
		e.waitPodsReplaced(ctx, before)
		e.Expect(e.waitConverged(ctx).Status.StorageSize.String()).To(Equal("2Gi"))
		e.kube.set(func(k *fakeKube) { e.Expect(k.restarts).To(HaveLen(3)) })
	})

	t.Run("that never ends is reported", func(t *testing.T) {
		ctx, e := newTestEnv(t)
		e.expandWith(ctx, corev1.PersistentVolumeClaimResizing)
		e.waitCondition(ctx, v1alpha1.ConditionProgressing, "True ResizingVolumes")
		e.advanceClock(ctx, 16*time.Minute)
		e.waitDegraded(ctx, "no result after 15 minutes of expanding data-demo-0 from 1Gi to 2Gi")
	})
}
