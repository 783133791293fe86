package coordinator_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
)

func TestRebuildTakesTheNewestMapAndSupersedesThoseOfSilentMembers(t *testing.T) {
	nodes := coordtest.New()
	rebuild := coordinator.Rebuild{Old: &coordinator.Record{Version: "7"}, Dial: nodes.Dial}
	m := &cluster.Map{ClusterID: "one", Epoch: 1, Partitions: 1}
	for _, name := range []string{"n0", "n1", "n2"} {
		nodes.AddNode(name, "")
		m.Members = append(m.Members, cluster.Member{ID: nodes.NodeID(name), Name: name, State: cluster.MemberActive})
		rebuild.MemberSlots = append(rebuild.MemberSlots, coordinator.MemberSlot{Name: name})
	}
	_, err := rebuild.Record(t.Context())
	require.ErrorIs(t, err, coordinator.ErrNodesEmpty)

	for i, slot := range rebuild.MemberSlots {
		m.Revision = uint64(i + 1)
		require.NoError(t, nodes.Dial(slot).PublishMap(t.Context(), m))
	}
	record, err := rebuild.Record(t.Context())
	require.NoError(t, err)
	require.Equal(t, &coordinator.Record{ClusterID: "one", Initialized: true, Map: m.Clone(), Version: "7"}, record)

	nodes.Stop("n2")
	_, err = rebuild.Record(t.Context())
	require.ErrorContains(t, err, "waiting for n2")
	rebuild.MajoritySuffices = true
	record, err = rebuild.Record(t.Context())
	require.NoError(t, err)
	require.Greater(t, record.Map.Revision, m.Revision)

	nodes.Stop("n1")
	_, err = rebuild.Record(t.Context())
	require.ErrorContains(t, err, "waiting for n1, n2")

	nodes.AddNode("n3", "")
	rebuild.MemberSlots = append(rebuild.MemberSlots, coordinator.MemberSlot{Name: "n3"})
	m.ClusterID = "other"
	require.NoError(t, nodes.Dial(rebuild.MemberSlots[3]).PublishMap(t.Context(), m))
	_, err = rebuild.Record(t.Context())
	require.ErrorContains(t, err, "attach the volumes of only one")
}
