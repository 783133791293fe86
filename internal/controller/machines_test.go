package controller

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// doomedMachine is a Kubernetes node of one test. It runs demo-0 and demo-3, which share no partition.
type doomedMachine struct {
	*testEnv
	node   *corev1.Node
	claims map[string]types.UID // of its pods, by pod name
}

var doomedOrdinals = []int{0, 3}

// newDoomedMachine creates a cluster of six nodes. The volumes on the machine require its value of the label.
func newDoomedMachine(t *testing.T, label string) (context.Context, *doomedMachine) {
	ctx, e := newTestEnv(t)
	name := "machine-" + e.ns
	labels := map[string]string{corev1.LabelHostname: name, corev1.LabelTopologyZone: zones[0], "example.com/rack": "rack-" + e.ns}
	m := &doomedMachine{testEnv: e, claims: map[string]types.UID{}}
	m.node = &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}
	e.Expect(api.Create(ctx, m.node)).To(Succeed())
	t.Cleanup(func() { e.Expect(client.IgnoreNotFound(api.Delete(context.Background(), m.node))).To(Succeed()) })
	e.kube.set(func(k *fakeKube) { k.machines["demo-0"], k.machines["demo-3"] = name, name })
	e.create(ctx, `{nodes: 6}`)
	e.waitRescued(ctx)
	e.createVolumes(ctx)
	e.kube.data.Write(100, 100)
	for _, n := range doomedOrdinals {
		claim, volume := e.claim(ctx, n), &corev1.PersistentVolume{}
		m.claims[objects.PodName("demo", n)] = claim.UID
		e.Expect(api.Get(ctx, client.ObjectKey{Name: claim.Spec.VolumeName}, volume)).To(Succeed())
		only := corev1.NodeSelectorRequirement{Key: label, Operator: corev1.NodeSelectorOpIn, Values: []string{labels[label]}}
		volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
			NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{only}}},
		}}
		e.Expect(api.Update(ctx, volume)).To(Succeed())
	}
	return ctx, m
}

// fail stops the machine. Like Kubernetes, it marks the Node before the pods.
func (m *doomedMachine) fail(ctx context.Context) {
	m.t.Helper()
	m.node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}
	m.Expect(api.Status().Update(ctx, m.node)).To(Succeed())
	m.kube.data.ExpectReplacement("demo-0", "demo-3")
	m.kube.set(func(k *fakeKube) {
		k.strandedClaims = m.claims
		clear(k.machines)
		k.deadMachine["demo-0"], k.deadMachine["demo-3"] = true, true
	})
	m.waitDegraded(ctx, "demo-3: machine "+m.node.Name+" is not ready")
}

// remove deletes the Node, and then its pods, as the pod garbage collector does.
func (m *doomedMachine) remove(ctx context.Context) {
	m.t.Helper()
	m.Expect(api.Delete(ctx, m.node)).To(Succeed())
	for _, n := range doomedOrdinals {
		m.Expect(api.Delete(ctx, m.pod(ctx, n), client.GracePeriodSeconds(0))).To(Succeed())
	}
}

func (m *doomedMachine) waitDegraded(ctx context.Context, text string) {
	m.t.Helper()
	m.Eventually(func() string { return m.waitCondition(ctx, v1alpha1.ConditionDegraded, "True NodesDown") }).Should(ContainSubstring(text))
}

// kept returns how many of the machine's claims have not been deleted.
func (m *doomedMachine) kept(ctx context.Context) (count int) {
	for pod, uid := range m.claims {
		claim := &corev1.PersistentVolumeClaim{}
		m.Expect(client.IgnoreNotFound(api.Get(ctx, m.key("data-"+pod), claim))).To(Succeed())
		if claim.UID == uid && claim.DeletionTimestamp == nil {
			count++
		}
	}
	return count
}

// waitRepaired lets time pass until both volumes have been replaced, and the cluster has converged.
func (m *doomedMachine) waitRepaired(ctx context.Context) {
	m.t.Helper()
	m.Eventually(func() int {
		m.passTime(ctx, podGrace)
		return m.kept(ctx)
	}).Should(BeZero())
	m.passTime(ctx, 2*podGrace) // a pod on the machine is deleted without its kubelet
	m.waitRescued(ctx)
}

func TestDeadMachineWithTwoPods(t *testing.T) {
	t.Parallel()
	const longerThanGrace = 80 * time.Second

	t.Run("is only reported while it is not ready, and its volumes are replaced on request", func(t *testing.T) {
		ctx, m := newDoomedMachine(t, corev1.LabelHostname)
		m.fail(ctx)
		m.passTime(ctx, longerThanGrace)
		m.Expect(conditionSummary(m.get(ctx), v1alpha1.ConditionDegraded)).To(Equal("True NodesDown"))
		m.Expect(m.kept(ctx)).To(Equal(2))
		for _, n := range doomedOrdinals {
			m.annotate(ctx, m.pod(ctx, n), objects.AnnotationReplaceVolume, "true")
		}
		m.waitRepaired(ctx)
	})

	t.Run("is repaired once its Node has stayed deleted", func(t *testing.T) {
		ctx, m := newDoomedMachine(t, corev1.LabelHostname)
		m.fail(ctx)
		m.remove(ctx)
		m.waitDegraded(ctx, "its volume is local to machine "+m.node.Name+", which no longer exists")
		m.passTime(ctx, podGrace)
		m.Expect(m.kept(ctx)).To(Equal(2), "the Node may register again")
		m.waitRepaired(ctx)
		m.Expect(m.events.allWarnings()).To(ContainElement(HavePrefix("MachineGone: demo-3")))
	})

	t.Run("is repaired once it is out of service, although its pods stay", func(t *testing.T) {
		ctx, m := newDoomedMachine(t, corev1.LabelHostname)
		m.fail(ctx)
		m.node.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeOutOfService, Effect: corev1.TaintEffectNoExecute}}
		m.Expect(api.Update(ctx, m.node)).To(Succeed())
		m.waitRepaired(ctx)
	})

	t.Run("does not hold up a scale-in once its Node is deleted", func(t *testing.T) {
		ctx, m := newDoomedMachine(t, corev1.LabelHostname)
		m.fail(ctx)
		m.scale(ctx, 3)
		m.remove(ctx)
		m.waitRepaired(ctx)
	})

	t.Run("keeps volumes that another machine could attach", func(t *testing.T) {
		ctx, m := newDoomedMachine(t, "example.com/rack") // which has no other machine at the moment
		m.fail(ctx)
		old := m.nodeIDs(ctx)
		m.remove(ctx)
		m.passTime(ctx, longerThanGrace)
		m.Expect(m.kept(ctx)).To(Equal(2))
		m.kube.set(func(k *fakeKube) { k.strandedClaims = nil })
		m.waitConverged(ctx)
		m.Expect(m.nodeIDs(ctx)).To(Equal(old))
	})
}
