package controller

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func (e *testEnv) setDatabases(ctx context.Context, layout v1alpha1.DatabaseLayout) {
	e.t.Helper()
	e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Databases = layout })
}

func TestChangingDatabases(t *testing.T) {
	t.Parallel()
	const whole, spread = v1alpha1.DatabasesWhole, v1alpha1.DatabasesSpread
	t.Run("waits for the log format and for room, and says so", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		var unanswered atomic.Bool
		b.kube.data.Faults = func(_, call string) coordtest.Fault {
			if unanswered.Load() && call == "ChangeLayout" {
				return coordtest.FaultLost
			}
			return coordtest.FaultNone
		}
		b.create(ctx, "")
		b.Expect(b.waitConverged(ctx).Status.Databases).To(Equal(spread))
		b.kube.data.RefuseLayout("it needs 2 GiB")
		unanswered.Store(true)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Databases = whole })
		b.waitCondition(ctx, v1alpha1.ConditionProgressing, "True ChangingDatabases")
		b.waitCondition(ctx, v1alpha1.ConditionRebalanced, "False ChangingDatabases")
		unanswered.Store(false)
		b.waitDegraded(ctx, "it needs 2 GiB")
		b.waitCondition(ctx, v1alpha1.ConditionReady, "False DatabasesUnchanged")
		b.Expect(b.get(ctx).Status.Databases).To(Equal(spread))

		before := b.pods(ctx)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Image = "ringkv:two" })
		b.waitPodsReplaced(ctx, before) // as for more memory
		b.kube.data.RefuseLayout("")
		b.Expect(b.waitConverged(ctx).Status.Databases).To(Equal(whole))
		b.Expect(b.events.allReasons()).To(ContainElement("DatabasesChanged"))
	})

	t.Run("follows the key groups", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 1, replicationFactor: 1, keyGroups: ["rq:", "bull:*:"]}`)
		c := b.waitConverged(ctx)
		b.Expect(c.Status.KeyGroups).To(Equal([]string{"bull:*:", "rq:"}))
		for _, rule := range []string{"", "a**", "{a}", "a\n", "a\u0085", strings.Repeat("a", ring.MaxKeyGroupLength+1)} {
			invalid := c.DeepCopy()
			invalid.Spec.KeyGroups = []string{rule}
			b.Expect(api.Patch(ctx, invalid, client.MergeFrom(c))).To(MatchError(ContainSubstring("spec.keyGroups[0]")), rule)
		}
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.KeyGroups = nil })
		c = b.waitConverged(ctx)
		b.Expect(c.Status.KeyGroups).To(BeEmpty())
		b.Expect(c.Status.Databases).To(Equal(spread))
	})

	t.Run("takes an edit to an explicit value", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, `{nodes: 1, replicationFactor: 1, databases: Whole}`)
		b.waitConverged(ctx)
		b.setDatabases(ctx, "")
		c := b.waitConverged(ctx)
		b.Expect(c.Spec.Databases).To(BeEmpty())
		b.Expect(c.Status.Databases).To(Equal(whole))

		t.Log("a KVCluster that adopts the volumes, with the value that an older schema filled in")
		b.Expect(api.Delete(ctx, c)).To(Succeed())
		b.waitDeleted(ctx)
		b.collectGarbage(ctx)
		b.create(ctx, `{nodes: 1, replicationFactor: 1, databases: Spread}`)
		b.waitConverged(ctx)
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDatabasesIgnored, "True LayoutDiffers")).To(ContainSubstring("data is Whole"))
		b.setDatabases(ctx, whole)
		b.Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionDatabasesIgnored)).To(Equal("missing"))
		b.Expect(b.events.allReasons()).NotTo(ContainElement("DatabasesChanged"))
		b.setDatabases(ctx, spread)
		b.Expect(b.waitConverged(ctx).Status.Databases).To(Equal(spread))
	})
}
