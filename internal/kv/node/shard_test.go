package node

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/replica"
)

func TestAShardHearsOfAReplicaBeforeItOwnsIt(t *testing.T) {
	s := newShard(&Node{timing: replica.DefaultTiming()})
	r := replica.NewRefused(replica.Options{Partition: 7, ID: 1, Logger: slog.New(slog.DiscardHandler)}, "a test")
	s.handle(&event{r: r})
	s.flush()
	s.own(r)
	require.Equal(t, []*replica.Replica{r}, s.inOrder)
	s.disown(r)
	require.Empty(t, s.inOrder)
}
