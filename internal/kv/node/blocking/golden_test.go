package blocking

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func TestReadWaitHeadersOfAllGenerations(t *testing.T) {
	want := &replica.Wait{ID: 1, Start: 2, Until: int64(3 * time.Second), Since: 4, Ticket: 5, Waited: true, Transacts: true}
	golden.Read(t, "wait", func(*testing.T) []byte { return appendWait(nil, want, 0) }, func(t *testing.T, content []byte) {
		got, ok := parseWait(content, 0)
		require.True(t, ok)
		require.Equal(t, want, got)
	})
}
