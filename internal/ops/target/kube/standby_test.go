package kube

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestAcceptedLossDoesNotCarryOverToTheNextPromotion(t *testing.T) {
	observed := targettest.Observe(3, 16, 3)
	kvc, record := demo(observed)
	k, c, _ := open(t, observed, "demo", kvc, record)
	request := func(p cluster.Promotion) *v1alpha1.PromoteSpec {
		require.NoError(t, k.RequestPromotion(t.Context(), p))
		var now v1alpha1.KVCluster
		require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(kvc), &now))
		return now.Spec.Promote
	}
	require.True(t, request(cluster.Promotion{Timeline: 2, Action: cluster.ActionFailover, AcceptLoss: true}).AcceptLoss)
	require.Equal(t, &v1alpha1.PromoteSpec{Timeline: 4, Mode: v1alpha1.PromoteFailover},
		request(cluster.Promotion{Timeline: 4, Action: cluster.ActionFailover}))
	require.Nil(t, request(cluster.Promotion{}))
}
