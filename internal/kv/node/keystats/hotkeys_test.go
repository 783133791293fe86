package keystats

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestHotKeysAreReportedAndExpire(t *testing.T) {
	h, now := &Stats{rate: 1}, int64(time.Hour)
	use := func(times int, words ...string) {
		c := &command.Call{Spec: catalog.Commands.Lookup([]byte(words[0]))}
		for _, w := range words {
			c.Args = append(c.Args, []byte(w))
		}
		for range times {
			h.Record(c, now)
		}
	}
	use(20, "GET", "cart")
	use(10, "SET", "cart", "x")
	use(40, "GET", string(ring.Spread.AppendStoredKey(nil, 3, []byte("stock"))))
	use(5, "MGET", "cart", "rare")
	use(99, "PING")
	now += int64(5 * time.Second)
	require.Equal(t, []cluster.HotKey{
		{Key: []byte("stock"), Database: 3, Reads: 8}, {Key: []byte("cart"), Reads: 5, Writes: 2}, {Key: []byte("rare"), Reads: 1},
	}, h.Hottest(now))

	now += int64(5 * time.Second)
	use(100, "SET", "rare", "x")
	now += int64(10 * time.Second)
	require.Equal(t, cluster.HotKey{Key: []byte("rare"), Writes: 10}, h.Hottest(now)[0])
	now += int64(time.Minute)
	require.Empty(t, h.Hottest(now))
}

func TestSingleSampleIsNotHot(t *testing.T) {
	u := keyCounts{exact: [2]int{1, 0}, sampled: [2]int{0, 1}}
	times, often := u.estimate(64)
	require.Equal(t, [2]int{1, 1}, times)
	require.True(t, often)
	u.sampled[writes]++
	times, _ = u.estimate(64)
	require.Equal(t, [2]int{1, 128}, times)
	u = keyCounts{sampled: [2]int{1, 0}}
	_, often = u.estimate(64)
	require.False(t, often)
}

func TestSlotCountsAreExactThenSampled(t *testing.T) {
	h, now := &Stats{rate: sampleRate}, int64(time.Hour)
	get := &command.Call{Spec: catalog.Commands.Lookup([]byte("get")), Args: [][]byte{[]byte("GET"), []byte("cart")}}
	location := int(ring.Slot([]byte("cart"))) * cluster.HeatRanges / ring.Slots
	for range 3 {
		for range exactCallsPerPeriod - 1 {
			h.Record(get, now)
		}
		now += exactPeriod
	}
	require.EqualValues(t, 3*(exactCallsPerPeriod-1), h.slots.Reads[location])
	require.Zero(t, h.slots.Writes)
	const many = 200_000
	for range many {
		h.Record(get, now)
	}
	require.InEpsilon(t, many, h.slots.Reads[location], 0.15, "the tolerance is eight times the standard error")
}

func TestLoadIsAveragedOverWindow(t *testing.T) {
	h, now := &Stats{rate: 1}, int64(time.Hour)
	location := int(ring.Slot([]byte("cart"))) * cluster.HeatRanges / ring.Slots
	pass := func(rate uint64) {
		h.slots.Reads[location] += rate * uint64(time.Duration(loadWindow).Seconds()) / 2
		h.slots.Writes[location] += rate * uint64(time.Duration(loadWindow).Seconds()) / 2
		now += loadWindow
		h.Tick(now)
	}
	h.Tick(now)
	require.Nil(t, h.CurrentLoad(now), "no load has been measured yet")
	pass(5000)
	require.EqualValues(t, 5000, h.CurrentLoad(now)[location])
	h.slots.Reads[location] += 10_000 * 60
	require.EqualValues(t, (5000*300+600_000)/360, h.CurrentLoad(now + int64(time.Minute))[location])
	pass(0)
	pass(0)
	require.Nil(t, h.CurrentLoad(now), "negligible load is not reported")
}

func TestFrequencySurvivesAScanAndFades(t *testing.T) {
	h, now := &Stats{rate: 1}, int64(time.Hour)
	use := func(times int, name, key string) {
		c := &command.Call{Spec: catalog.Commands.Lookup([]byte(name)), Args: [][]byte{[]byte(name), []byte(key)}}
		for range times {
			h.Record(c, now)
		}
	}
	use(1000, "GET", "hot")
	use(1000, "TTL", "inspected")
	for i := range 20_000 {
		use(2, "GET", strconv.Itoa(i))
	}
	require.Equal(t, 19, h.Frequency([]byte("hot"), now))
	require.Zero(t, h.Frequency([]byte("inspected"), now))
	require.Zero(t, h.Frequency([]byte("19999"), now))
	require.Equal(t, 12, h.Frequency([]byte("hot"), now+2*frequencyHalfLife))
	require.Zero(t, h.Frequency([]byte("hot"), now+100*frequencyHalfLife))
}
