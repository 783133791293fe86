package standby_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestBusyStandbyDoesNotBlameThePrimary(t *testing.T) {
	t.Parallel()
	_, west := directPair(t, 1, 1)
	west.act(cluster.ActionWait, 0)
	resume := west.pauseAt("record")
	status := west.awaitStatus("a reason", func(s *cluster.StandbyStatus) bool { return s.Reason != "" })
	require.Equal(t, cluster.StandbyStarting, status.Reason, status.Message)
	require.Contains(t, status.Message, "catching up")
	resume()
	west.awaitReason("")
}

func TestStandbyReportsAPrimaryThatArchivesNothing(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east := newSite(t, 1, location).createPrimary(1)
	west := newSite(t, 1, cluster.BackupLocation{}).createStandby(cluster.Follow{Location: location})
	west.act(cluster.ActionWait, 0)
	east.stop()
	west.awaitReason(cluster.StandbyPrimarySilent)
}
