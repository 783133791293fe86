package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest"
)

// A client caches a key of the child. It must be told to drop the key, whether it read the key before or after the merge.
func TestTrackingContinuesAcrossMerge(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"", "BCAST"} {
		nodes := nodetest.Start(t, nodetest.Options{Nodes: 2, Replicas: 1})
		nodetest.Split(t, 0, nodes...)
		key, listener := nodetest.KeyOf(1, 2), dial(t, nodes[1])
		reader := dial(t, nodes[1], fmt.Sprint("CLIENT TRACKING ON REDIRECT ", listener.number("CLIENT", "ID"), " ", mode))
		listener.do("SUBSCRIBE", "__redis__:invalidate")
		reader.do("GET", key)
		nodetest.Merge(t, 1, nodes...)
		for flushed := true; flushed; { // a merge flushes the whole cache, possibly more than once
			require.Equal(t, "+OK\r\n", nodes[0].Do("SET", key, "v"))
			message := listener.next()
			flushed = strings.Contains(message, "(nil)")
			require.True(t, flushed || strings.Contains(message, key), message)
			reader.do("GET", key)
		}
	}
}
