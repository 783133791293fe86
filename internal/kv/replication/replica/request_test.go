package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLongQueueIsScannedInParts(t *testing.T) {
	const parts, tick = 10, int64(50 * time.Millisecond)
	queue := make([]*Request, parts*expirySample)
	for i := range queue {
		queue[i] = &Request{Deadline: int64(time.Hour)}
	}
	var waited []int
	for i, now := 0, tick; i < 20; i++ {
		late, ticks := queue[i*997], 0
		for late.Deadline = 0; ticks < 20*parts; ticks++ {
			now += tick
			if expired := TakeExpired(&queue, now); len(expired) > 0 {
				require.Equal(t, []*Request{late}, expired)
				break
			}
		}
		require.Less(t, ticks, 20*parts, "the call never expired")
		waited = append(waited, ticks)
	}
	require.NotEqual(t, make([]int, len(waited)), waited, "each tick scanned the whole queue")
}
