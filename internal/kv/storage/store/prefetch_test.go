package store

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// Prefetch reads raw memory, so it must stay within records of every size, including the last one of a chunk.
func TestPrefetchAcceptsAnyKeys(t *testing.T) {
	s, keys := New(1), [][]byte{nil, []byte("missing")}
	require.Zero(t, s.Prefetch(keys))
	for size := range 2 * prefetchBytes {
		key := fmt.Appendf(nil, "key%d", size)
		s.Set(key, make([]byte, size), int64(size%2))
		keys = append(keys[max(0, len(keys)+1-MaxPrefetch):], key)
		s.Delete(fmt.Appendf(nil, "key%d", size/3-1))
		require.NotZero(t, s.Prefetch(keys))
	}
}
