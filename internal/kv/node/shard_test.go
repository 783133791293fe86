package node

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

func TestShardHandlesEventBeforeReplicaIsAdded(t *testing.T) {
	s := newShard(&Node{stalls: new(stall.Tracker), timing: replica.DefaultTiming()}, 0)
	r := replica.NewQuarantined(replica.Options{Partition: 7, ID: 1, Logger: slog.New(slog.DiscardHandler)}, "a test")
	s.handle(&event{r: r})
	s.flush()
	s.add(r)
	require.Equal(t, []*replica.Replica{r}, s.inOrder)
	s.remove(r)
	require.Empty(t, s.inOrder)
}
