package node

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// With this timeout, a small command would expire immediately.
func TestLargeValueExtendsDeadline(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.node.rt.CallTimeout = time.Nanosecond
	value := strings.Repeat("v", 32<<20)
	require.Equal(t, "+OK\r\n", s.do("SET", "k", value))
}
