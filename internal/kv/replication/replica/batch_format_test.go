package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// Its peers may run a version that would stall at its first entry.
func TestReplicaDoesNotCampaignBelowTheMinimumFormat(t *testing.T) {
	hs := newHarness(t)
	campaigns := func(format int) bool {
		hs.format = format
		for range 3 * hs.r.timing.ElectionTicks {
			hs.r.Tick()
			hs.sync()
		}
		return len(hs.take(raftpb.MsgPreVote)) > 0
	}
	require.False(t, campaigns(formats.Minimum-1))
	require.True(t, campaigns(formats.Minimum))
}
