package heapguard

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCollectsOnlyNearTheEndOfThePod(t *testing.T) {
	for _, c := range []struct {
		name            string
		limit, inUse, n int64 // MiB
		want            bool
	}{
		{"small pod", 230, 228, 16, true},
		{"small pod at Go's limit", 230, 228, 4, false},
		{"small pod with room", 230, 100, 64, false},
		{"large pod above Go's limit", 7372, 7400, 64, false},
		{"large pod", 7372, 8140, 64, true},
		{"low GOMEMLIMIT", 1024, 4000, 64, false},
		{"no limit", math.MaxInt64 >> 20, 4000, 64, false},
	} {
		require.Equal(t, c.want, mustCollect(c.limit<<20, c.inUse<<20, c.n<<20), c.name)
	}
}
