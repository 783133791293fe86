package controller

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	. "github.com/onsi/gomega"
	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// kstatus returns what Helm and Flux conclude from the KVCluster.
func (a *apiTest) kstatus(ctx context.Context) status.Status {
	a.t.Helper()
	c := a.parseCluster("demo", "")
	a.Expect(api.Get(ctx, a.key("demo"), c)).To(Succeed())
	return a.kstatusOf(c)
}

func (a *apiTest) kstatusOf(o *unstructured.Unstructured) status.Status {
	a.t.Helper()
	result, err := status.Compute(o)
	a.Expect(err).NotTo(HaveOccurred())
	return result.Status
}

func TestKStatus(t *testing.T) {
	t.Parallel()

	t.Run("is in progress before the operator has seen a resource", func(t *testing.T) {
		ctx, b := newAPITest(t)
		for kind, spec := range map[string]string{"KVCluster": "", "KVUser": "{cluster: demo}", "KVBackup": "{cluster: demo}"} {
			o := b.parseCluster("demo", spec)
			o.SetKind(kind)
			b.Expect(api.Create(ctx, o)).To(Succeed())
			b.Expect(api.Get(ctx, b.key("demo"), o)).To(Succeed())
			b.Expect(b.kstatusOf(o)).To(Equal(status.InProgressStatus), kind)
		}
	})

	t.Run("follows a cluster that cannot start, recovers, runs out of memory and stops", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-0"] = true })
		b.create(ctx, `{nodes: 1, replicationFactor: 1}`)
		b.Eventually(func() map[string]types.UID { return b.pods(ctx) }).Should(HaveLen(1))
		b.advanceClock(ctx, podGrace)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionReconciling, "True NodesDown")).To(ContainSubstring("cannot be scheduled"))
		b.Expect(b.kstatus(ctx)).To(Equal(status.InProgressStatus), "an autoscaler may still add a machine")
		b.advanceClock(ctx, 5*time.Minute)
		b.waitCondition(ctx, v1alpha1.ConditionStalled, "True NodesDown")
		b.Expect(b.kstatus(ctx)).To(Equal(status.FailedStatus))
		b.reconcileOnce(ctx)
		b.Expect(b.kstatus(ctx)).To(Equal(status.InProgressStatus), "a new spec may be the fix")
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-0"] = false })
		b.waitConverged(ctx)
		b.Expect(b.kstatus(ctx)).To(Equal(status.CurrentStatus))

		b.kube.withNodeState(func(k *fakeKube) { k.memoryFull = true })
		b.advanceClock(ctx, time.Second)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True WritesRejected")).To(ContainSubstring("OOM"))
		b.kube.withNodeState(func(k *fakeKube) { k.evicts = true })
		b.advanceClock(ctx, time.Second)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True NothingToEvict")).To(ContainSubstring("give keys a TTL"))
		b.Expect(b.kstatus(ctx)).To(Equal(status.InProgressStatus))

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = true })
		b.waitCondition(ctx, v1alpha1.ConditionReady, "True Stopped")
		b.Expect(b.kstatus(ctx)).To(Equal(status.CurrentStatus))
	})
}

// setImage changes spec.image, and checks that the wait for the upgrade does not end before every pod runs the image.
func (e *testEnv) setImage(ctx context.Context, image string) *v1alpha1.KVCluster {
	e.t.Helper()
	e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = image })
	changed := e.get(ctx)
	watcher, err := client.NewWithWatch(apiConfig, client.Options{Scheme: scheme, Mapper: api.RESTMapper()})
	e.Expect(err).NotTo(HaveOccurred())
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	// Like kubectl wait, see every status that is written.
	changes, err := watcher.Watch(ctx, &v1alpha1.KVClusterList{}, client.InNamespace(e.ns))
	e.Expect(err).NotTo(HaveOccurred())
	defer changes.Stop()
	for change := range changes.ResultChan() {
		c, ok := change.Object.(*v1alpha1.KVCluster)
		if !ok || c.Status.ObservedGeneration != changed.Generation {
			continue
		}
		e.Expect(conditionSummary(c, v1alpha1.ConditionStalled)).To(HavePrefix("False"))
		if meta.IsStatusConditionFalse(c.Status.Conditions, v1alpha1.ConditionProgressing) {
			break
		}
	}
	for ordinal := range int(changed.Spec.Nodes) {
		e.Expect(e.pod(ctx, ordinal).Spec.Containers[0].Image).To(Equal(image), "the image when Progressing first became False")
	}
	return e.waitConverged(ctx)
}

func TestUpgrade(t *testing.T) {
	t.Parallel()

	t.Run("can be rolled back until it is finalized", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.kube.withNodeState(func(k *fakeKube) { k.imageFormats = map[string]int{"v5": 5, "v7": 7, "v8": 8} })
		b.create(ctx, `{nodes: 2, replicationFactor: 2, image: v7, holdFormat: true}`)
		b.Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionUpgradePending)).To(Equal("missing"))
		c := b.setImage(ctx, "v8")
		b.Expect(c.Status.LogFormat).To(BeEquivalentTo(7))
		b.Expect(conditionSummary(c, v1alpha1.ConditionUpgradePending)).To(Equal("True FormatHeld"))
		b.Expect(b.setImage(ctx, "v7").Status.LogFormat).To(BeEquivalentTo(7))
		b.setImage(ctx, "v8")
		b.Expect(b.events.allReasons()).NotTo(ContainElement("FormatRaised"))

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.HoldFormat = false })
		c = b.waitConverged(ctx)
		b.Expect(c.Status.LogFormat).To(BeEquivalentTo(8))
		b.Expect(conditionSummary(c, v1alpha1.ConditionUpgradePending)).To(Equal("missing"))
		b.Expect(b.events.allReasons()).NotTo(ContainElement("ImageNotChecked"))

		pods, generation := b.pods(ctx), b.statefulSet(ctx).Generation
		for _, old := range []string{"v5", "v7"} { // without and with --check-format
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = old })
			b.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
				g.Expect(conditionSummary(c, v1alpha1.ConditionStalled)).To(Equal("True ImageTooOld"))
				g.Expect(meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionStalled).Message).To(HavePrefix("image " + old))
				g.Expect(c.Status.Image).To(Equal("v8"))
			})
			b.Expect(b.kstatus(ctx)).To(Equal(status.FailedStatus))
		}
		t.Log("the refusal stands when the finished Job expires and the next one cannot run")
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-check"] = true })
		job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo-check"}}
		b.Expect(api.Delete(ctx, job, client.PropagationPolicy(metav1.DeletePropagationBackground))).To(Succeed())
		b.reconcileOnce(ctx)
		b.Expect(conditionSummary(b.get(ctx), v1alpha1.ConditionStalled)).To(Equal("True ImageTooOld"))

		b.setImage(ctx, "v8")
		b.Expect(b.pods(ctx)).To(Equal(pods))
		b.Expect(b.statefulSet(ctx).Generation).To(Equal(generation))
		b.Expect(api.Get(ctx, b.key("demo-check"), &batchv1.Job{})).To(MatchError(ContainSubstring("not found")))
	})

	t.Run("is not prevented by a check that cannot run, and stops at a node that is too old", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.kube.withNodeState(func(k *fakeKube) { k.imageFormats = map[string]int{"v7": 7, "v8": 8} })
		b.create(ctx, `{nodes: 2, replicationFactor: 2, image: v8}`)
		b.waitConverged(ctx)
		first := b.pod(ctx, 0).UID
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-check"] = true })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "v7" })
		b.waitCondition(ctx, v1alpha1.ConditionProgressing, "True CheckingImage")
		b.advanceClock(ctx, time.Minute)
		b.Eventually(b.events.allReasons).Should(ContainElements("ImageNotChecked", "PodRestarted"))
		b.Eventually(func() string {
			b.advanceClock(ctx, podGrace)
			return conditionSummary(b.get(ctx), v1alpha1.ConditionStalled)
		}).WithPolling(time.Second).Should(Equal("True ImageTooOld"))
		b.Expect(b.pod(ctx, 0).UID).To(Equal(first))
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "v8" })
		b.Expect(b.waitConverged(ctx).Status.Image).To(Equal("v8"))
	})

	t.Run("of an old format is refused before any pod is touched, until the cluster is stopped", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.createInFormat6(ctx)
		pods := b.pods(ctx)
		b.kube.set(func(k *fakeKube) { k.unschedulable["demo-check"] = true })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "v8" })
		b.Eventually(func() error { return api.Get(ctx, b.key("demo-check"), &batchv1.Job{}) }).Should(Succeed())
		b.passTime(ctx, 2*time.Minute)
		b.kube.set(func(k *fakeKube) { delete(k.unschedulable, "demo-check") })
		b.waitDegraded(ctx, "first upgrade them to 0.5.0 and finalize that upgrade, or set spec.stopped")
		b.Expect(b.pods(ctx)).To(Equal(pods))
		b.Expect(b.get(ctx).Status.Image).To(Equal("v6"))

		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = true })
		b.Eventually(func() string { return b.get(ctx).Status.Image }).Should(Equal("v8"))
		b.Expect(b.pods(ctx)).To(BeEmpty())
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = false })
		b.Expect(b.waitConverged(ctx).Status.LogFormat).To(BeEquivalentTo(8))
	})

	t.Run("of an old format rolls through the release of the minimum format", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.createInFormat6(ctx)
		for format := 7; format <= 8; format++ {
			b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = fmt.Sprint("v", format) })
			b.Expect(b.waitConverged(ctx).Status.LogFormat).To(BeEquivalentTo(format))
		}
	})
}

// createInFormat6 creates a cluster with the image v6, as release 0.4.0 has left it.
func (e *testEnv) createInFormat6(ctx context.Context) {
	e.kube.withNodeState(func(k *fakeKube) { k.imageFormats = map[string]int{"v6": 7, "v7": 7, "v8": 8} })
	e.create(ctx, `{nodes: 2, replicationFactor: 2, image: v6}`)
	e.waitConverged(ctx)
	e.stopOperator()
	e.kube.withNodeState(func(k *fakeKube) { k.imageFormats["v6"] = 6 })
	stored := e.liveRecord(ctx)
	record, err := objects.ReadRecord(stored)
	e.Expect(err).NotTo(HaveOccurred())
	record.Map.BatchFormat, record.Map.Placement = 6, nil
	stored.Data, err = objects.RecordData(record)
	e.Expect(err).NotTo(HaveOccurred())
	e.Expect(api.Update(ctx, stored)).To(Succeed())
	e.startOperator()
	e.waitCondition(ctx, v1alpha1.ConditionStalled, "True FormatTooOld")
}
