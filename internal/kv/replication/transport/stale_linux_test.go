package transport

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestFrozenNodeDropsTheRequestsOfAPeerThatHasGone(t *testing.T) {
	checkLeaks(t)
	for hasGone, delivered := range map[bool]int{false: 2, true: 1} {
		a, b := pair(t)
		thaw := make(chan struct{})
		b.onForward(func(cluster.NodeID, *ForwardRequest) { <-thaw })
		require.NoError(t, a.SendForward(b.id, &ForwardRequest{ID: 1, Args: [][]byte{[]byte("PING")}}))
		b.waitFor("the request that freezes the stream", func() bool { return len(b.requests) == 1 })
		frozenAt := time.Now()
		require.NoError(t, a.SendForward(b.id, &ForwardRequest{ID: 2, Write: true, Args: [][]byte{[]byte("INCR"), []byte("k")}}))
		isSent := func() bool { return a.Stats().Peers[b.id].QueuedBytes == 0 && time.Since(frozenAt) >= longPause }
		require.Eventually(t, isSent, waitTimeout, time.Millisecond)

		if hasGone {
			a.Close()
		}
		close(thaw)
		b.waitFor("the requests", func() bool { return len(b.requests) >= delivered })
		a.Close()
		require.Eventually(t, func() bool { return b.Stats().Streams == 0 }, waitTimeout, time.Millisecond)
		b.check(func() { require.Len(t, b.requests, delivered) })
	}
}
