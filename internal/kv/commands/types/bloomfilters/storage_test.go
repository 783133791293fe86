package bloomfilters_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/valuetest"
)

func TestReplicasAgreeHoweverTheyKeepAFilter(t *testing.T) {
	valuetest.RequireReplicasAgree(t, "BF.INSERT k CAPACITY 20 EXPANSION 40 ERROR 1e-9 ITEMS a", func(random *rand.Rand) string {
		return []string{"BF.MADD k", "BF.MADD k", "BF.MEXISTS k"}[random.IntN(3)] + items(random.IntN(5000), 1+random.IntN(20))
	})
}

func TestEstimatesCoverWhatAddingAllocates(t *testing.T) {
	c := catalogtest.NewContext()
	reserve := catalogtest.Call(t, "BF.RESERVE huge 0.01 44000000")
	require.InEpsilon(t, 64<<20, reserve.Growth(c.Store), 0.01)
	reserve.Run(c)
	require.Less(t, c.Store.Bytes(), int64(100))
	require.Zero(t, reserve.Growth(c.Store), "the filter exists")

	run(t, c, "BF.RESERVE k 0.01 100 EXPANSION 2000")
	var charged int64
	for i := range 500 {
		call, before := catalogtest.Call(t, "BF.MADD k"+items(7*i, 7)), c.Store.Bytes()
		admitted, inScript := call.Growth(c.Store), call.Spec.LogicalGrowth(c, call.Args)
		call.Run(c)
		require.LessOrEqual(t, c.Store.Bytes()-before, min(admitted, inScript))
		charged += inScript
	}
	require.InEpsilon(t, c.Store.Bytes(), charged, 0.1, "a script pays only for new blocks")
}

func TestPayloadsRestoreAFilterFromFormat7On(t *testing.T) {
	for _, line := range []string{"BF.RESERVE k 0.01 1000", "BF.MADD k" + items(0, 5000)} {
		c, key, descriptor := catalogtest.NewContext(), []byte("k"), valuetype.Of(store.Bloom)
		run(t, c, line)
		payload, dump := descriptor.AppendRDB(nil, c, key, c.Item(key), command.MaxReplyBytes), run(t, c, "DUMP k")
		require.True(t, descriptor.Restore(c, []byte("copy"), payload, c.Now+5000))
		require.Equal(t, []string{dump, ":5"}, []string{run(t, c, "DUMP copy"), run(t, c, "TTL copy")})
		require.True(t, bytes.Contains(rdbFile(t, c), payload[1:]))

		require.False(t, descriptor.Restore(c, key, rdb.AppendBloom(nil, [][]byte{[]byte("not a filter")}), 0))
		c.Format = formats.BloomFilters - 1
		require.False(t, descriptor.Restore(c, key, payload, 0))
	}
}

func TestAnExportCanLeaveOutOnlyTheFilters(t *testing.T) {
	c := catalogtest.NewContext()
	for _, line := range []string{"HSET h 1 a 2 b", "HEXPIRE h 100 FIELDS 1 2", "XADD x IDMP p m * f v", "JSON.SET d $ 1", "BF.ADD f a"} {
		run(t, c, line)
	}
	var converted bytes.Buffer
	var skipped []store.Kind
	skip := func(k store.Kind) { skipped = append(skipped, k) }
	err := rdb.Conversion{SkipBloom: true}.Convert(&converted, bytes.NewReader(rdbFile(t, c)), skip)
	require.NoError(t, err)
	require.Equal(t, []store.Kind{store.Bloom}, skipped)
	run(t, c, "DEL f")
	require.Equal(t, rdbFile(t, c), converted.Bytes())
}

func rdbFile(t *testing.T, c *command.Context) []byte {
	var file bytes.Buffer
	w := rdb.NewWriter(&file)
	require.NoError(t, store.EachRecord(bytes.NewReader(valuetest.SnapshotOf(t, c.Store)), w.Add))
	require.NoError(t, w.Close())
	return file.Bytes()
}
