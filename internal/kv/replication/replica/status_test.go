package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestRestartedReplicaMarksItsOldConfiguration(t *testing.T) {
	s := newHarness(t)
	change, err := confChange(&s.r.config, &cluster.ChangeConfig{ExpectedIndex: s.r.config.Index, Remove: []uint64{3}})
	require.NoError(t, err)
	payload, err := proto.Marshal(change)
	require.NoError(t, err)
	removal := appendMsg(5, initialIndex, initialTerm, payload)
	removal.Entries[0].Type = raftpb.EntryConfChangeV2.Enum()
	s.step(2, removal)
	s.sync()
	s.sync()
	require.Len(t, s.r.Status().Config.Voters, 2)

	s.crash()
	require.Len(t, s.r.Status().Config.Voters, 3)
	require.True(t, s.r.Status().ConfigMayLag, "the change is not applied yet")
	s.round()
	require.Len(t, s.r.Status().Config.Voters, 3)
	require.True(t, s.r.Status().ConfigMayLag, "its commit is not synced yet")
	s.sync()
	require.Len(t, s.r.Status().Config.Voters, 2)
	require.False(t, s.r.Status().ConfigMayLag)
}
