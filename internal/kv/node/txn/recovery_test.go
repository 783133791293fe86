package txn

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
)

// threeNodes is the view of the node "self", which is connected only to "up".
type threeNodes struct {
	Router
	Peers
}

func (threeNodes) Map() *cluster.Map {
	return &cluster.Map{Members: []cluster.Member{{ID: "down"}, {ID: "self"}, {ID: "up"}}}
}
func (threeNodes) Linked(id cluster.NodeID) bool { return id == "up" }

func TestLocksNameTheirCoordinatorByIDOrDigest(t *testing.T) {
	s := New(Config{Runtime: &service.Runtime{ID: "self"}, Router: threeNodes{}, Peers: threeNodes{}})
	for id, connected := range map[cluster.NodeID]bool{"self": true, "up": true, "down": false, "removed": false} {
		want := disconnectedTxnTimeout
		if connected {
			want = abandonedTxnTimeout
		}
		require.Equal(t, want, s.abandonTimeout(&pendingTxn{node: string(id)}), id)
		require.Equal(t, want, s.abandonTimeout(&pendingTxn{node: digestOf(id), age: 1}), id)
	}
}

func (threeNodes) Leader(partition uint32) cluster.NodeID {
	return []cluster.NodeID{"up", "self"}[partition]
}

func TestEpochIsAbandonedSoonOnceItsSequencerHasLostItsPartition(t *testing.T) {
	s := New(Config{Runtime: &service.Runtime{ID: "self"}, Router: threeNodes{}, Peers: threeNodes{}})
	require.Equal(t, abandonedTxnTimeout, s.abandonTimeout(&pendingTxn{node: digestOf("up"), primary: 0}))
	require.Equal(t, disconnectedTxnTimeout, s.abandonTimeout(&pendingTxn{node: digestOf("up"), primary: 1}))
	require.Equal(t, abandonedTxnTimeout, s.abandonTimeout(&pendingTxn{node: "up", primary: 1}), "a plan")
}
