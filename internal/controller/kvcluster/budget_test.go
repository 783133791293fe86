package kvcluster

import (
	"testing"

	"github.com/stretchr/testify/require"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestBudgetAllowsOnlySafeDisruptions(t *testing.T) {
	moving := func(cause coordinator.Cause) func(*scope) {
		return func(s *scope) {
			s.result.Health.Full, s.result.Progress = 63, coordinator.Progress{Active: true, ByCause: map[coordinator.Cause]int{cause: 1}}
		}
	}
	for name, c := range map[string]struct {
		change func(*scope)
		want   bool
	}{
		"healthy":                          {func(*scope) {}, true},
		"a move for balance":               {moving(coordinator.CauseBalance), true},
		"a repair":                         {moving(coordinator.CauseRepair), false},
		"more replicas":                    {moving(coordinator.CauseReplication), false},
		"a replica lags":                   {func(s *scope) { s.result.Health.Lacking["demo-1"] = 1 }, false},
		"a pod is stopping":                {func(s *scope) { stopping(s.pods[1]) }, false},
		"a claim is being deleted":         {func(s *scope) { s.maintenance.losingVolume = []string{"demo-1"} }, false},
		"a new pod would be rejected":      {func(s *scope) { s.rejectsPods = true }, false},
		"a volume is about to be replaced": {func(s *scope) { s.result.Replacements = []coordinator.Removal{{}} }, false},
		"a replacement is refused": {func(s *scope) {
			s.result.Replacements = []coordinator.Removal{{Proof: []coordinator.Check{{Message: "the only replica"}}}}
		}, true},
		"an election": {func(s *scope) { s.result.Health.Available, s.result.Health.Full, s.maintenance.settling = 63, 63, true }, true},
		"no leader":   {func(s *scope) { s.result.Health.Available, s.result.Health.Full = 63, 63 }, false},
	} {
		in, s := healthyCluster(), newScope(&v1alpha1.KVCluster{}, noon)
		s.result, s.pods = in.result, in.pods
		c.change(s)
		require.Equal(t, c.want, s.toleratesDisruption(), name)
	}
}

func TestUnreadyPodIsEvictableOnlyOutsideOfQuorums(t *testing.T) {
	for name, c := range map[string]struct {
		unready []int
		isUp    bool // demo-1, whose replicas lag
		want    bool
	}{
		"all pods are ready":            {nil, true, false},
		"its node is down":              {[]int{1}, false, true},
		"its node is the one that lags": {[]int{1}, true, true},
		"its node is in sync":           {[]int{2}, true, false},
		"one is down, and one in sync":  {[]int{1, 2}, false, false},
	} {
		in, s := healthyCluster().withNodeDown(1), newScope(&v1alpha1.KVCluster{}, noon)
		s.result, s.pods, in.result.Members[1].Up = in.result, in.pods, c.isUp
		for _, n := range c.unready {
			starting(s.pods[n])
		}
		require.Equal(t, c.want, s.mayEvictUnready(), name)
	}
}

func TestBudgetClosesBeforeNodesAreQueried(t *testing.T) {
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "demo"}, Spec: v1alpha1.KVClusterSpec{Nodes: 3}}
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "demo-nodes", Labels: objects.Labels(kvc)}}
	budget.Spec.MaxUnavailable = new(intstr.FromInt32(1))
	c, in := newFakeClient(t, kvc, budget), healthyCluster()
	r, s := newIdleReconciler(c, kvc), newScope(kvc, noon)
	r.applier, r.runners.getOrStart(kvc).last, s.pods, s.budget = newApplier(c, c), in.result, in.pods, budget.DeepCopy()
	allowed := func() int {
		require.NoError(t, r.closeBudgetEarly(t.Context(), s))
		require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(budget), budget))
		return budget.Spec.MaxUnavailable.IntValue()
	}
	require.Equal(t, 1, allowed())
	stopping(s.pods[1])
	require.Zero(t, allowed())
	require.False(t, s.toleratesDisruption(), "it stays closed if the nodes cannot be observed")
}
