package wal

import (
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

func TestWriterDoesNotKeepTheBufferOfALargeBatch(t *testing.T) {
	m, _ := openManual(t, crashfs.New())
	m.Append(&Write{Partition: 1, Replica: 1, Create: []byte("{}")})
	values := []string{strings.Repeat("a", 3*keptBufferBytes), "b", strings.Repeat("c", 2*keptBufferBytes)}
	for i, v := range values {
		m.put(uint64(i+1), v)
		m.work()
		require.LessOrEqual(t, cap(m.writer.buf), keptBufferBytes)
	}
	runtime.GC()
	require.Nil(t, m.writer.largeBuf.Value())

	m, _ = openManual(t, m.fs.Crash(0, 0))
	entries, err := m.Group(1).Entries(1, 4, 1<<30)
	require.NoError(t, err)
	for i, v := range values {
		require.True(t, v == string(entries[i].Data), "entry %d", i+1)
	}
}
