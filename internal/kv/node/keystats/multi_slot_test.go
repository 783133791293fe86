package keystats

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestMultiSlotTrafficPredictsTheCommandsThatSpanPartitions(t *testing.T) {
	h := New()
	require.Nil(t, h.MultiSlotTraffic())
	h.Tick(0)
	const keys = "abcdefghijklmnopqrst"
	want := map[int]uint64{1: 0, 2: 0, 4: 0, 16: 0, 1024: 0}
	for _, name := range keys {
		other := "job:" + string(name)
		h.Record(catalogtest.Call(t, "RPOPLPUSH queue:x "+other), 0)
		for partitions := range want {
			if ring.Partition(ring.Slot([]byte("queue:x")), partitions) != ring.Partition(ring.Slot([]byte(other)), partitions) {
				want[partitions]++
			}
		}
	}
	for _, line := range []string{"GET cache:1", "MSET {a}:1 1 {a}:2 2", "MGET queue:x queue:x"} {
		h.Record(catalogtest.Call(t, line), 0)
	}
	script := func(text, key string) {
		h.Record(fixture.NewCall(t, "ringkv.run", "eval/5", "", "", "", text, "1", key), 0)
	}
	script("return redis.call('GET', KEYS[1])", "declared:1")
	script("return redis.call('GET', KEYS[1] .. 'x')", "queue:y")
	script("return redis.call('GET', KEYS[1] .. 'x')", "{tagged}:1")
	script("return redis.call('GET', KEYS[1] .. 'x')", string(ring.Spread.AppendStoredKey(nil, 1, []byte("whole:1"))))

	h.Tick(loadWindow)
	got := h.MultiSlotTraffic()
	require.EqualValues(t, len(keys)+7, got.Commands)
	require.EqualValues(t, 1, got.Undeclared)
	for partitions, n := range want {
		require.Equal(t, n, got.SpanningCommands(partitions), "%d partitions", partitions)
	}
	require.Equal(t, []cluster.PrefixCount{{Prefix: []byte("queue:"), Commands: 21}, {Prefix: []byte("job:"), Commands: 20}}, got.Prefixes)

	h.Tick(2 * loadWindow)
	require.Nil(t, h.MultiSlotTraffic())
	require.EqualValues(t, len(keys), h.MultiSlotCommands())
}
