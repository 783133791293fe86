package restore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestReplayFreesDeletedCollections(t *testing.T) {
	r := newReplay(store.New(0), 0, 2, "", 1<<62)
	push := [][]byte{[]byte("RPUSH"), []byte("list")}
	for range 500 {
		push = append(push, make([]byte, 8<<10))
	}
	r.batch = batch.AppendCommand(batch.AppendCommand(batch.AppendHeader(nil, 1, 1, 1), push), [][]byte{[]byte("DEL"), push[1]})
	batch.SetFormat(r.batch, formats.Latest)
	require.NoError(t, r.apply())
	require.Less(t, r.store.MemoryBytes(), int64(1<<20))
}
