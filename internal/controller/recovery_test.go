package controller

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

func (e *testEnv) annotate(ctx context.Context, o client.Object, key, value string) {
	patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":{"`+key+`":"`+value+`"}}}`))
	e.Expect(api.Patch(ctx, o, patch)).To(Succeed())
}

// planRecovery is the preview of kubectl kv recover.
func (e *testEnv) planRecovery(ctx context.Context) *coordinator.RecoveryPlan {
	var cm corev1.ConfigMap
	e.Expect(api.Get(ctx, e.key("demo-map"), &cm)).To(Succeed())
	record, err := objects.ReadRecord(&cm)
	e.Expect(err).NotTo(HaveOccurred())
	in := coordinator.Input{Record: record, Observation: coordinator.Observation{}}
	for name := range e.pods(ctx) {
		slot, probe := coordinator.MemberSlot{Name: name}, coordinator.Probe{}
		probe.Status, probe.Err = e.kube.data.Dial(slot).Status(ctx)
		in.Spec.MemberSlots, in.Observation[name] = append(in.Spec.MemberSlots, slot), probe
	}
	plan, err := coordinator.PlanRecovery(in)
	e.Expect(err).NotTo(HaveOccurred())
	return plan
}

func TestRecoveryFromTwoLostVolumes(t *testing.T) {
	ctx, e := newTestEnv(t)
	e.allowDataLoss = true // the abandoned volume has replicas
	e.create(ctx, `{partitions: 2, failover: {onQuorumLoss: PromoteSurvivor}}`)
	e.waitConverged(ctx)
	e.kube.set(func(k *fakeKube) { k.deadMachine["demo-1"] = true })
	e.waitCondition(ctx, v1alpha1.ConditionRebalanced, "False CopiesMissing")
	e.kube.data.LoseVolume("demo-0")
	e.Eventually(e.events.allReasons).Should(ContainElement("MemberLost"))
	e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
		g.Expect(c.Status.Conditions).To(ContainElement(HaveField("Message", ContainSubstring("PromoteSurvivor applies only to two replicas"))))
	})

	e.annotate(ctx, e.get(ctx), objects.AnnotationConfirmRecovery, e.planRecovery(ctx).ID)
	e.Expect(e.waitCondition(ctx, v1alpha1.ConditionDegraded, "True VolumeAbandoned")).To(ContainSubstring("volumes of demo-1,"))
	e.Expect(e.events.allWarnings()).To(ContainElement(HavePrefix("RecoveryStarted")))
	old := e.requestNewVolume(ctx, 1)
	e.Eventually(func() *metav1.Time { return e.pod(ctx, 1).DeletionTimestamp }).ShouldNot(BeNil())
	e.advanceClock(ctx, 11*time.Second)
	e.Eventually(func() types.UID { return e.pods(ctx)["demo-1"] }).ShouldNot(Or(Equal(old), BeEmpty()))
	e.waitConverged(ctx)
}

const primaryPassword = "the-password-in-the-east"

// newStandbyOfTwin creates a standby whose primary has the same namespace and name, and the users default, checkout and jobs.
func newStandbyOfTwin(t *testing.T, spec string) (context.Context, *testEnv) {
	ctx, e := newRestoreEnv(t)
	change := cluster.ChangeUsers{ClusterID: "first", Mode: cluster.AccessRequired}
	for name, owner := range map[string]string{"default": "KVCluster", "checkout": "KVUser", "jobs": "KVUser"} {
		resource := map[string]string{"KVCluster": "demo", "KVUser": name}[owner]
		change.Set = append(change.Set, cluster.SetUser{
			Name: name, Owner: owner + " " + e.ns + "/" + resource, Rules: []string{"on", ">" + primaryPassword},
		})
	}
	users, err := access.Open().Apply(change)
	e.Expect(err).NotTo(HaveOccurred())
	e.kube.withNodeState(func(k *fakeKube) {
		k.users, k.standby = users, &cluster.StandbyStatus{Role: cluster.Standby}
	})
	e.addBackupOf("first", "demo")
	e.create(ctx, `{nodes: 1, replicationFactor: 1, follow: {url: "s3://acme/shop", secretName: bucket}`+spec+`}`)
	e.reportStandby(ctx, cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1, Peer: "first", PeerRole: cluster.Primary, Point: 1})
	return ctx, e
}

func (e *testEnv) promote(ctx context.Context) {
	e.reportStandby(ctx, cluster.StandbyStatus{Role: cluster.Primary, Timeline: 2, Peer: "first", Writable: true})
}

func TestPromotionKeepsThePasswords(t *testing.T) {
	ctx, e := newStandbyOfTwin(t, ", access: {}")
	e.Expect(api.Create(ctx, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: e.ns, Name: "jobs-kv"}, StringData: map[string]string{"password": primaryPassword},
	})).To(Succeed())
	users := map[string]*v1alpha1.KVUser{}
	for _, name := range []string{"checkout", "jobs"} {
		users[name] = &v1alpha1.KVUser{ObjectMeta: metav1.ObjectMeta{Namespace: e.ns, Name: name}, Spec: v1alpha1.KVUserSpec{Cluster: "demo"}}
		e.Expect(api.Create(ctx, users[name])).To(Succeed())
	}
	waitDiffering := func(reason, names string) {
		e.t.Helper()
		e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
			g.Expect(meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionPasswordsDiffer)).
				To(HaveValue(And(HaveField("Reason", reason), HaveField("Message", ContainSubstring(": "+names+". ")))))
		})
	}
	waitDiffering("NotThePrimarysPasswords", "checkout, default")
	e.Eventually(func() string { return string(e.waitSecret(ctx, "jobs-kv").Data["uri"]) }).
		Should(Equal("redis://jobs:" + primaryPassword + "@demo." + e.ns + ".svc:6379"))
	e.Expect(e.waitSecret(ctx, "jobs-kv").OwnerReferences).To(BeEmpty(), "it is not deleted with the KVUser")
	own := map[string]*corev1.Secret{"default": e.waitSecret(ctx, "demo-access"), "checkout": e.waitSecret(ctx, "checkout-kv")}

	e.promote(ctx)
	for name, secret := range own {
		e.Eventually(func() bool { return e.kube.login(name, string(secret.Data["password"])) }).Should(BeTrue())
		e.Expect(e.kube.login(name, primaryPassword)).To(BeTrue())
	}
	waitDiffering("InheritedPasswordsValid", "checkout, default")

	id := e.get(ctx).Status.ClusterID
	e.annotate(ctx, own["checkout"], objects.AnnotationRevokeInherited, objects.TimelineID(id, 2))
	e.annotate(ctx, own["default"], objects.AnnotationRevokeInherited, objects.TimelineID(id, 1))
	e.advanceClock(ctx, secrets.CacheTTL)
	e.Expect(api.Patch(ctx, users["checkout"], client.RawPatch(types.MergePatchType, []byte(`{"spec":{"rules":"~*"}}`)))).To(Succeed())
	waitDiffering("InheritedPasswordsValid", "default")
	e.Expect(e.kube.login("checkout", primaryPassword)).To(BeFalse())
	e.Expect(e.kube.login("default", primaryPassword)).To(BeTrue(), "the annotation is for another timeline")

	t.Log("being superseded in turn")
	e.reportStandby(ctx, cluster.StandbyStatus{Role: cluster.Superseded, Timeline: 2, Peer: "first"})
	e.waitCondition(ctx, v1alpha1.ConditionReady, "False Superseded")
	e.waitCondition(ctx, v1alpha1.ConditionStalled, "True Superseded")
	e.Expect(api.Delete(ctx, users["jobs"])).To(Succeed())
	e.Eventually(func() error { return api.Get(ctx, e.key("jobs"), &v1alpha1.KVUser{}) }).ShouldNot(Succeed())
}

func TestPromotionWithoutSpecAccessKeepsTheLogin(t *testing.T) {
	ctx, e := newStandbyOfTwin(t, "")
	e.promote(ctx)
	e.reconcileOnce(ctx)
	e.Expect(e.kube.login("default", primaryPassword)).To(BeTrue())
	e.Expect(e.kube.login("default", "any")).To(BeFalse())
}
