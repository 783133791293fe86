package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The data never exceeds one list, but each partition holds one at some time, with more entries than it replays in one round.
func TestReplayNeedsNoMoreMemoryThanTheOriginalWrites(t *testing.T) {
	t.Parallel()
	const partitions, listBytes = 8, 2 * mib
	const fill = `local v = string.rep('x', 2^16) for i = 1, 32 do redis.call('RPUSH', KEYS[1], v) end return 1`
	s := startCluster(t, 1, partitions, 1)[0]
	filler := string(make([]byte, 70<<10))
	for i := range uint32(2 * partitions) {
		key := keyOf(i%partitions, partitions)
		require.Equal(t, ":1\r\n", s.do("ringkv.run", "eval/5", "", "", "", fill, "1", key))
		for range 2 {
			require.Equal(t, "+OK\r\n", s.do("SET", "{"+key+"}filler", filler))
		}
		require.Equal(t, ":2\r\n", s.do("DEL", key, "{"+key+"}filler"))
		deletedAt := time.Now().UnixMilli()
		require.Eventually(t, func() bool { return time.Now().UnixMilli() > deletedAt }, testTimeout, time.Millisecond)
	}
	s.stop()
	s.memoryLimit = 4 * listBytes
	s.start()
	waitReady(t, s)
	require.Equal(t, ":0\r\n", s.do("DBSIZE"))
	require.LessOrEqual(t, s.node.MemoryPeak(), s.memoryLimit)
}
