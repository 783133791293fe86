package standby_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/test/nodetest"
)

// acceptLoss fails over as the operator does for spec.promote.acceptLoss, and returns what was not read.
func (s *site) acceptLoss() (damage string) {
	s.change(func(spec *coordinator.Spec) {
		spec.Settings.Promote = cluster.Promotion{Timeline: 2, Action: cluster.ActionFailover, AcceptLoss: true}
	})
	s.awaitRole(cluster.Primary)
	return s.act(cluster.ActionStatus, 0).LogDamage
}

// loseBucket returns a standby that lacks the key k, after its bucket has disappeared.
func loseBucket(t *testing.T) (east, west *site, bringBack func()) {
	east, west = bucketPair(t, 1, 1)
	west.act(cluster.ActionWait, 0)
	west.fallBehind(east, "SET", "k", "v")
	east.stop()
	dir := strings.TrimPrefix(west.spec.Settings.Follow.Location.URL, "file://")
	require.NoError(t, os.Rename(dir, dir+"-gone"))
	return east, west, func() { require.NoError(t, os.Rename(dir+"-gone", dir)) }
}

func TestRefusedFailoverLosesNothingOnceTheBucketIsBack(t *testing.T) {
	t.Parallel()
	_, west, bringBack := loseBucket(t)
	west.requireRefusal(cluster.ActionFailover, 2, "--accept-loss")
	bringBack()
	west.promote(cluster.ActionFailover, 2)
	require.Equal(t, nodetest.Bulk("v"), west.do("GET", "k"))
}

func TestFailoverWithoutTheBucketWaitsUntilTheLossIsAccepted(t *testing.T) {
	t.Parallel()
	_, west, _ := loseBucket(t)
	west.setPromote(2, cluster.ActionFailover)
	west.awaitReason(cluster.StandbyFailoverRefused)
	require.Contains(t, west.acceptLoss(), "does not exist")
	west.write("SET", "k", "new")
}

func TestFailoverNeedsNoBucketIfThePrimaryProvidesItsLog(t *testing.T) {
	t.Parallel()
	east, west, _ := loseBucket(t)
	east.start()
	east.awaitRole(cluster.Primary)
	west.setFollow(cluster.Follow{Location: west.spec.Settings.Follow.Location, Address: east.direct().Address})
	require.Empty(t, west.act(cluster.ActionFailover, 2).LogDamage)
	require.Equal(t, nodetest.Bulk("v"), west.do("GET", "k"))
}
