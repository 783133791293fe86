package record

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// The operator can stop between saving the record of a cluster that has started over and updating status.clusterID.
func TestOnlyAClusterThatHasNotStartedMayChangeItsID(t *testing.T) {
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "west", Name: "shop", UID: "own"}}
	kvc.Status.ClusterID = "first"
	api := fake.NewClientBuilder().Build()
	load := func(kvc *v1alpha1.KVCluster) error {
		_, err := NewStore(api, api, kvc, time.Now).Load(t.Context())
		return err
	}
	store, r := NewStore(api, api, kvc, time.Now), &coordinator.Record{ClusterID: "second", Map: &cluster.Map{ClusterID: "second"}}
	require.NoError(t, store.Save(t.Context(), r))
	require.NoError(t, load(kvc))

	other := kvc.DeepCopy()
	other.UID = "other"
	require.ErrorContains(t, load(other), "restore the correct ConfigMap")

	r.Initialized = true
	require.NoError(t, store.Save(t.Context(), r))
	require.ErrorContains(t, load(kvc), "restore the correct ConfigMap")
}
