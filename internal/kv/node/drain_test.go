package node

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Clients of other nodes see no errors when a drained node stops, even if it proposed their writes.
func TestStopAfterDrainFailsNoWrites(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 16, 3)
	stop := make(chan struct{})
	replies := make(chan string, 16)
	var written atomic.Int64
	for i := range cap(replies) {
		go func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					replies <- ""
					return
				default:
				}
				if reply := nodes[1+i%2].do("SET", strings.Repeat("k", i+1), "v"); reply != "+OK\r\n" {
					replies <- reply
					return
				}
				written.Add(1)
			}
		}()
	}
	require.Eventually(t, func() bool { return written.Load() > 100 }, time.Minute, time.Millisecond)
	require.NoError(t, nodes[0].node.Drain(t.Context()))
	nodes[0].stop()
	after := written.Load()
	require.Eventually(t, func() bool { return written.Load() > after+100 || len(replies) > 0 }, time.Minute, time.Millisecond)
	close(stop)
	for range cap(replies) {
		require.Empty(t, <-replies)
	}
}
