package standby_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestDrillOfAStandbyIsHealthyAndCanBePromoted(t *testing.T) {
	t.Parallel()
	east, west := bucketPair(t, 1, 1)
	west.act(cluster.ActionWait, 0)
	west.act(cluster.ActionWait, 0) // the point that names it as the accepted standby
	drill, _ := west.startCopy()
	_, err := drill.nodes[0].Node.Origin().Declare(t.Context(), cluster.Declaration{ClusterID: west.id(), Drill: true})
	require.NoError(t, err)
	drill.awaitReason(cluster.StandbyDrill)
	drill.promote(cluster.ActionFailover, 2)
	east.awaitWrite("who", "production")
}
