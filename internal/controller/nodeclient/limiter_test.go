package nodeclient

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNamespaceLimiter(t *testing.T) {
	for workers, most := range map[int]int{1: 1, 2: 1, 3: 1, 8: 4} {
		n := newNamespaceLimiter(workers)
		for range most {
			require.True(t, n.tryAcquire("slow"))
		}
		require.False(t, n.tryAcquire("slow"))
		require.True(t, n.tryAcquire("other"))
		n.release("slow")
		require.True(t, n.tryAcquire("slow"))
	}
}
