package controller

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/record"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// recordTest is a KVCluster, not stored in the API server, and a clock for its record.
type recordTest struct {
	*apiTest
	kvc *v1alpha1.KVCluster
	now time.Time
}

func newRecordTest(t *testing.T) (context.Context, *recordTest) {
	ctx, b := newAPITest(t)
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo", UID: "this-one"}}
	return ctx, &recordTest{apiTest: b, kvc: kvc, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
}

func (rt *recordTest) open() *record.Store {
	return record.NewStore(api, api, rt.kvc, func() time.Time { return rt.now })
}

func (rt *recordTest) live(ctx context.Context) *corev1.ConfigMap {
	rt.t.Helper()
	cm := &corev1.ConfigMap{}
	rt.Expect(api.Get(ctx, rt.key(objects.RecordName("demo")), cm)).To(Succeed())
	return cm
}

func (rt *recordTest) save(ctx context.Context) {
	rt.t.Helper()
	r := &coordinator.Record{ClusterID: "c1", Initialized: true, Map: &cluster.Map{ClusterID: "c1", Revision: 1}}
	rt.Expect(rt.open().Save(ctx, r)).To(Succeed())
}

func ownedBy(uid types.UID) []metav1.OwnerReference {
	owner := &metav1.ObjectMeta{Name: "demo", UID: uid}
	return []metav1.OwnerReference{*metav1.NewControllerRef(owner, v1alpha1.GroupVersion.WithKind("KVCluster"))}
}

func TestRecord(t *testing.T) {
	t.Parallel()
	t.Run("is initially empty and loads as it was saved", func(t *testing.T) {
		ctx, b := newRecordTest(t)
		r, err := b.open().Load(ctx)
		b.Expect(err).NotTo(HaveOccurred())
		b.Expect(r).To(Equal(&coordinator.Record{}))
		r.ClusterID, r.Initialized, r.Map = "c1", true, &cluster.Map{ClusterID: "c1", Revision: 4,
			Initial: [][]cluster.Replica{{{ID: 1, Node: "n"}}}}
		b.Expect(b.open().Save(ctx, r)).To(Succeed())
		again, err := b.open().Load(ctx)
		b.Expect(err).NotTo(HaveOccurred())
		b.Expect(again).To(Equal(r))
	})

	t.Run("is saved by compare and swap", func(t *testing.T) {
		ctx, b := newRecordTest(t)
		one, two := b.open(), b.open()
		a, err := one.Load(ctx)
		b.Expect(err).NotTo(HaveOccurred())
		other, err := two.Load(ctx)
		b.Expect(err).NotTo(HaveOccurred())
		b.Expect(one.Save(ctx, a)).To(Succeed())
		b.Expect(two.Save(ctx, other)).To(MatchError(cluster.ErrConflict), "both stores tried to create the record")
		other, err = two.Load(ctx)
		b.Expect(err).NotTo(HaveOccurred(), "a conflict forces a reload")
		a.ClusterID = "c1"
		b.Expect(one.Save(ctx, a)).To(Succeed())
		b.Expect(two.Save(ctx, other)).To(MatchError(cluster.ErrConflict))
	})

	t.Run("is cached until its TTL expires", func(t *testing.T) {
		ctx, b := newRecordTest(t)
		s := b.open()
		b.save(ctx)
		first, err := s.Load(ctx)
		b.Expect(err).NotTo(HaveOccurred())
		first.Map.Revision = 99 // must not affect the cached record
		b.Expect(api.Delete(ctx, b.live(ctx))).To(Succeed())
		again, err := s.Load(ctx)
		b.Expect(err).NotTo(HaveOccurred())
		b.Expect(again.Map.Revision).To(BeEquivalentTo(1))
		b.now = b.now.Add(record.CacheTTL)
		again, err = s.Load(ctx)
		b.Expect(err).NotTo(HaveOccurred())
		b.Expect(again).To(Equal(&coordinator.Record{}))
	})

	t.Run("keeps the ID of a cluster that has lost it", func(t *testing.T) {
		ctx, b := newRecordTest(t)
		b.kvc.Status.ClusterID = "c1"
		b.Expect(b.open().Load(ctx)).To(Equal(&coordinator.Record{ClusterID: "c1"}))
	})

	for what, c := range map[string]struct {
		change  func(*corev1.ConfigMap)
		message string
	}{
		"when it is corrupt":         {func(cm *corev1.ConfigMap) { cm.Data["record.json"] = `{"clusterID":` }, "is damaged"},
		"when it is empty":           {func(cm *corev1.ConfigMap) { cm.Data = nil }, `has format ""`},
		"when it has a newer format": {func(cm *corev1.ConfigMap) { cm.Data["format"] = "5" }, `has format "5"`},
		"when it belongs to another cluster": {func(cm *corev1.ConfigMap) { cm.Data["record.json"] = `{"clusterID":"c2"}` },
			`the record of cluster "c2"`},
		"when an earlier KVCluster owns it": {func(cm *corev1.ConfigMap) { cm.OwnerReferences = ownedBy("earlier") },
			"belongs to KVCluster demo with UID earlier"},
		"when the operator did not create it": {func(cm *corev1.ConfigMap) { cm.OwnerReferences, cm.Labels = nil, nil },
			"belongs to another owner"},
	} {
		t.Run("is rejected "+what, func(t *testing.T) {
			ctx, b := newRecordTest(t)
			b.kvc.Status.ClusterID = "c1"
			b.save(ctx)
			cm := b.live(ctx)
			c.change(cm)
			b.Expect(api.Update(ctx, cm)).To(Succeed())
			_, err := b.open().Load(ctx)
			b.Expect(err).To(MatchError(ContainSubstring(c.message)))
		})
	}

	t.Run("is adopted when an earlier KVCluster retained it", func(t *testing.T) {
		ctx, b := newRecordTest(t)
		b.save(ctx)
		b.kvc.UID = "the-next-one"
		s := b.open()
		r, err := s.Load(ctx)
		b.Expect(err).NotTo(HaveOccurred())
		b.Expect(r.ClusterID).To(Equal("c1"))
		b.Expect(s.Inherited()).To(BeTrue())
		b.Expect(s.Save(ctx, r)).To(Succeed())
		s = b.open()
		b.Expect(s.Load(ctx)).NotTo(BeNil())
		b.Expect(s.Inherited()).To(BeFalse())
	})

	t.Run("drops the owner reference that an earlier release set", func(t *testing.T) {
		ctx, b := newRecordTest(t)
		b.save(ctx)
		cm := b.live(ctx)
		cm.OwnerReferences, cm.Annotations = ownedBy(b.kvc.UID), nil
		b.Expect(api.Update(ctx, cm)).To(Succeed())
		s := b.open()
		b.Expect(s.Load(ctx)).NotTo(BeNil())
		b.Expect(s.Inherited()).To(BeFalse())
		b.Expect(s.Protect(ctx)).To(Succeed())
		b.Expect(b.live(ctx).OwnerReferences).To(BeEmpty())
		b.Expect(b.open().Load(ctx)).To(HaveField("Map.ClusterID", "c1"))
	})
}
