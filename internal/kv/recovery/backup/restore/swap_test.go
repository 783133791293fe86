package restore

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/store/storetest"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// replayInto returns a replay for a partition with all slots.
func replayInto(s *store.Store) *replay {
	s.Slots.Set(ring.AllSlots, 0)
	r := newReplay(s, 0, 1, ring.Spread, math.MaxInt64)
	r.slots = ring.AllSlots
	return r
}

// run applies an entry with one command, and returns the reply.
func (r *replay) run(t *testing.T, args ...[]byte) string {
	r.applied++
	r.batch = batch.AppendCommand(batch.AppendHeader(nil, 1, r.applied, int64(r.applied)), args)
	batch.SetFormat(r.batch, formats.Latest)
	require.NoError(t, r.apply())
	return string(r.call.Out.Buf)
}

func words(format string, args ...any) [][]byte {
	return bytes.Fields(fmt.Appendf(nil, format, args...))
}

func script(text string) [][]byte { return [][]byte{[]byte("eval"), []byte(text), []byte("0")} }

// dependentCommand returns a command whose result depends on other keys, or that gives such a command something to read.
func dependentCommand(random *rand.Rand) [][]byte {
	key, other := random.IntN(3000), random.IntN(3000)
	n := random.IntN(4)
	value := strings.Repeat("v", 1+random.IntN(200))
	choices := [][][]byte{
		words("set k%d %s", key, value),
		words("set k%d %s px %d", key, value, 1+other),
		words("append k%d %s", key, value),
		words("setrange large%d %d %s", n, 30*key, value),
		words("rename k%d k%d", key, other),
		words("del k%d", key),
		words("hset h%d f%d %s", n, key, value),
		words("zadd z%d %d m%d%s", n, other, key, value),
		words("hpexpire h%d %d fields 1 f%d", n, 1+other, key),
		words("sadd s%d m%d%s", n, key, value),
		words("rpush l%d %s", n, value),
		words("xadd x%d maxlen 50 * f %s", n, value),
		words("lmove l%d l%d left right", n, key%4),
		script(fmt.Sprintf("for i = 1, 20 do redis.call('set', 'k'..%d+i, (redis.call('get', 'k'..%d+i) or '')..i) end", key, other)),
	}
	if random.IntN(40) == 0 {
		choices = [][][]byte{
			words("zunionstore z%d 2 z%d z%d", n, key%4, other%4),
			words("sdiffstore s%d s%d s%d", n, key%4, other%4),
			words("spop s%d 5", n),
			words("copy h%d h%d replace", n, key%4),
			words("del l%d z%d", n, n),
			script("redis.call('set', 'count', #redis.call('keys', 'k1*') .. redis.call('dbsize') .. redis.call('randomkey'))"),
		}
	}
	return choices[random.IntN(len(choices))]
}

func TestReplayInASwapHasTheSameResult(t *testing.T) {
	random, swap := seeds.Rand(t), storetest.NewSwap(t, 128<<10)
	plain, swapped := replayInto(store.New(0)), replayInto(swap.NewStore())
	for range 3 {
		for range long.Pick(2000, 50_000) {
			args := dependentCommand(random)
			require.Equal(t, plain.run(t, args...), swapped.run(t, args...), "%.100s", args)
		}
		require.Equal(t, plain.store.Hash(), swapped.store.Hash())
		for _, r := range []*replay{plain, swapped} {
			r.run(t, command.Split(command.SplitRequest{Into: r.partitions})...)
			require.NoError(t, addKeys(r.store, r.children[0].store))
			r.slots, r.children = ring.AllSlots, nil
		}
		require.Equal(t, plain.store.Hash(), swapped.store.Hash())
	}
	require.Greater(t, swap.Disk, plain.store.Bytes()/2)

	swapped.store.CloseFiles()
	require.NoError(t, swap.Pass())
	require.Zero(t, swap.Disk)
}

func liveHeap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestSwapBoundsMemoryAndDiskSpace(t *testing.T) {
	const size, limit = 12 << 20, 1 << 20
	const loop = "for i = 1, %d do local n = (i * 7919 + %d * 104729) %% %d; redis.call(%s) end"
	for name, shape := range map[string]struct {
		elements, perEntry int
		write              string
	}{
		"small keys":     {size / 52, 500, "'set', 'key:' .. (1e11 + n), string.rep('v', 3 + ARGV[1] * 8)"},
		"large values":   {size / 100_000, 1, "'set', n, string.rep('v', 100000 + ARGV[1] * 8)"},
		"one collection": {size / 200, 20, "'hset', 'h', n, string.rep('v', 150 + ARGV[1] * 8)"},
	} {
		t.Run(name, func(t *testing.T) {
			write := func(r *replay, round int) {
				for entry := range shape.elements / shape.perEntry {
					text := fmt.Sprintf(loop, shape.perEntry, entry, shape.elements, shape.write)
					require.NotContains(t, r.run(t, append(script(text), fmt.Append(nil, round))...), "ERR")
				}
			}
			plain := replayInto(store.New(0))
			write(plain, 0)
			snapshot := plain.store.Snapshot()
			var saved bytes.Buffer
			_, err := snapshot.WriteTo(&saved)
			require.NoError(t, err)
			snapshot.Release()
			write(plain, 1)

			before, swap := liveHeap(), storetest.NewSwap(t, limit)
			s := swap.NewStore()
			require.NoError(t, s.Restore(bytes.NewReader(saved.Bytes())))
			write(replayInto(s), 1)
			require.Less(t, liveHeap()-before, int64(2*limit))
			require.Less(t, swap.PeakMemory, int64(2*limit))
			require.Less(t, swap.PeakDisk, plain.store.MemoryBytes()*5/4+2*limit)
			require.Equal(t, plain.store.Hash(), s.Hash())

			small := storetest.NewSwap(t, limit)
			small.DiskLimit = size / 4
			require.ErrorIs(t, small.NewStore().Restore(&saved), storetest.ErrDiskFull)
		})
	}
}
