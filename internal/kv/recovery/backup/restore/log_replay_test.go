package restore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestReplayFreesDeletedCollections(t *testing.T) {
	r := newReplay(store.New(0), 0, 2, "", 1<<62)
	push := [][]byte{[]byte("RPUSH"), []byte("list")}
	for range 500 {
		push = append(push, make([]byte, 8<<10))
	}
	r.batch = command.AppendCommand(command.AppendCommand(command.AppendBatchHeader(nil, 1, 1, 1), push), [][]byte{[]byte("DEL"), push[1]})
	command.SetFormat(r.batch, formats.Latest)
	require.NoError(t, r.apply())
	require.Less(t, r.store.MemoryBytes(), int64(1<<20))
}
