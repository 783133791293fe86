package compat

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// startMixedPair returns a primary of an earlier release, and its new standby of the current version. Both have maxLoss.
func startMixedPair(t *testing.T, holdFormat bool) (east, west *upgrade) {
	t.Parallel()
	single := func(o *localcluster.Options) { o.Nodes, o.ReplicationFactor, o.MaxLoss = 1, 1, new(cluster.MinMaxLoss) }
	east = startReleased(t, oldestRolling, single)
	west = startReleased(t, oldestRolling, single, func(o *localcluster.Options) {
		o.Binary, o.HoldFormat = kvnodePath, holdFormat
		o.Follow = &localcluster.Follow{Follow: cluster.Follow{Address: "http://" + east.nodes[0].HTTP}}
	})
	require.NoError(t, east.cluster.SetFollowAddress("http://"+west.nodes[0].HTTP))
	return east, west
}

func (u *upgrade) act(t *testing.T, action cluster.StandbyAction, timeline uint64) error {
	request := cluster.StandbyRequest{ClusterID: u.clusterMap(t).ClusterID, Action: action, Timeline: timeline}
	_, err := admin.NewClient(u.nodes[0].Peer).Standby(t.Context(), request)
	return err
}

func (u *upgrade) awaitAction(t *testing.T, action cluster.StandbyAction, timeline uint64) {
	require.EventuallyWithT(t, func(c *assert.CollectT) { assert.NoError(c, u.act(t, action, timeline)) }, waitTimeout, 200*time.Millisecond)
}

func (u *upgrade) clusterMap(t *testing.T) *cluster.Map {
	record, err := coordinator.NewFileStore(filepath.Join(filepath.Dir(u.program), "cluster", "coordinator.json")).Load(t.Context())
	require.NoError(t, err)
	return record.Map
}

func TestSwitchoverWithMaxLossWaitsForTheUpgradeOfThePrimary(t *testing.T) {
	east, west := startMixedPair(t, false)
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.ErrorContains(c, west.act(t, cluster.ActionSwitchover, 2), "uses log format 7")
	}, waitTimeout, 200*time.Millisecond)
	east.roll(t)
	west.awaitAction(t, cluster.ActionSwitchover, 2)
	east.awaitAction(t, cluster.ActionWait, 0)
}

func TestPrimaryKeepsItsFormatForAnOlderStandby(t *testing.T) {
	east, west := startMixedPair(t, true)
	west.awaitAction(t, cluster.ActionSwitchover, 2)
	require.NoError(t, west.cluster.SetHoldFormat(false))
	west.roll(t) // a node that has just started does not know its standby yet
	east.awaitAction(t, cluster.ActionWait, 0)
	require.Equal(t, formats.Minimum, west.clusterMap(t).Format())

	east.roll(t)
	require.Eventually(t, func() bool { return west.clusterMap(t).Format() == formats.Latest }, waitTimeout, 100*time.Millisecond)
	east.awaitAction(t, cluster.ActionWait, 0)
}
