package controller

import (
	"context"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// reportStandby sets what the nodes report about replication.
func (e *testEnv) reportStandby(ctx context.Context, status cluster.StandbyStatus) {
	e.kube.withNodeState(func(k *fakeKube) { k.standby = &status })
	e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
		g.Expect(c.Status.Standby).To(Equal(&v1alpha1.StandbyStatus{Role: string(status.Role), Timeline: int64(status.Timeline), Peer: "first"}))
		g.Expect(e.pod(ctx, 0).Labels).To(HaveKeyWithValue(objects.LabelRole, string(status.Role)))
	})
}

func TestStandbyIsCreatedAndPromoted(t *testing.T) {
	ctx, e := newRestoreEnv(t)
	e.create(ctx, `{nodes: 1, replicationFactor: 1, follow: {url: "s3://acme/shop", secretName: bucket}, maxLoss: 30s}`)
	e.waitFor(ctx, func(g Gomega, c *v1alpha1.KVCluster) {
		g.Expect(c.Status.Conditions).To(ContainElement(HaveField("Message", ContainSubstring("there is no backup"))))
	})
	e.kube.withNodeState(func(k *fakeKube) { e.Expect(k.maps).To(BeEmpty(), "a standby must not start empty") })

	e.kube.withNodeState(func(k *fakeKube) { k.standby = &cluster.StandbyStatus{Role: cluster.Standby} })
	e.addBackupOf("first", "shop")
	e.advanceClock(ctx, 3*time.Second)
	status := cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1, Peer: "first", PeerRole: cluster.Primary, Point: 1}
	e.reportStandby(ctx, status)
	e.waitCondition(ctx, v1alpha1.ConditionFollowing, "True Following")
	pods := e.pods(ctx)

	e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
		s.Promote = &v1alpha1.PromoteSpec{Timeline: 2, Mode: v1alpha1.PromoteFailover, AcceptLoss: true}
	})
	e.Eventually(func() (s cluster.Settings) {
		e.kube.withNodeState(func(k *fakeKube) { s = k.maps["demo-0"] })
		return s
	}).Should(And(HaveField("Promote", cluster.Promotion{Timeline: 2, Action: cluster.ActionFailover, AcceptLoss: true}),
		HaveField("Follow.Location.URL", "s3://acme/shop"), HaveField("MaxLossSeconds", 30)))

	e.reportStandby(ctx, cluster.StandbyStatus{Role: cluster.Primary, Timeline: 2, Peer: "first", Writable: true})
	e.waitCondition(ctx, v1alpha1.ConditionFollowing, "False NoStandby")
	e.expectPassword(ctx, "demo-access", string(e.secret(ctx, "demo-access").Data["password"]))
	e.Expect(e.pods(ctx)).To(Equal(pods), "a promotion restarts nothing")

	// After a restart, a node takes the cluster for a standby until it has replayed the promotion.
	e.kube.withNodeState(func(k *fakeKube) { k.standby = new(cluster.UnconfirmedStatus()) })
	e.waitCondition(ctx, v1alpha1.ConditionFollowing, "Unknown NotObserved")
	e.reconcileOnce(ctx)
	e.Expect(e.pod(ctx, 0).Labels).To(HaveKeyWithValue(objects.LabelRole, "Primary"))
}

func TestScalingOutAPrimaryWarnsAboutItsStandby(t *testing.T) {
	ctx, e := newTestEnv(t)
	e.create(ctx, `{nodes: 1, replicationFactor: 1}`)
	e.waitConverged(ctx)
	e.reportStandby(ctx, cluster.StandbyStatus{Role: cluster.Primary, Timeline: 1, Peer: "first", Point: 1, Writable: true})
	e.scale(ctx, 2)
	e.Eventually(e.events.allWarnings).Should(ContainElement(HavePrefix("CheckStandbyCapacity: enlarge the standby first")))
}
