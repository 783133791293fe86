package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpareBytesFollowThePod(t *testing.T) {
	for _, c := range []struct {
		name                          string
		dataLimit, runtimeLimit, want int64 // MiB
	}{
		{"small pod", 192, 230, 16},
		{"tiny pod", 96, 115, 16},
		{"1 GiB", 768, 921, 208},
		{"low data limit", 192, 921, 783},
		{"no pod", 192, 0, 0},
		{"no data limit", 0, 230, 0},
	} {
		require.Equal(t, c.want, SpareBytes(c.dataLimit<<20, c.runtimeLimit<<20)>>20, c.name)
	}
}
