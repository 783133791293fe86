package changefeed_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/changefeed"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestColdValuesGiveTheSameChanges(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	all := changefeed.Options{Filter: changefeed.Filter{Database: changefeed.AllDatabases}, SpillBytes: 1 << 40}
	resident := c.open(all)
	all.SpillBytes, all.OnSpillError = 1<<10, func(err error) { t.Error(err) }
	cold := c.open(all)
	layout := func(to ring.Layout) func() { return func() { c.nodes[0].ChangeLayout(to) } }
	for round, reshape := range []func(){
		func() { nodetest.Split(t, 0, c.nodes...) }, layout(ring.Whole), layout(fixture.Grouped("k")),
		func() { nodetest.Merge(t, 1, c.nodes...) }, func() { c.do("SWAPDB 0 3") }, func() { c.do("FLUSHDB") }, func() {},
	} {
		for _, command := range []string{
			"MSET a $ b $ k $", "EXPIRE a 1000", "PERSIST a", "APPEND b !", "RENAME a b", "COPY b copy DB 3 REPLACE", "GETEX b EX 1000", "DEL k",
			"RPUSH list" + strings.Repeat(" $", 40), "LMOVE list other LEFT RIGHT", "EXPIRE other 1000", "HSET hash $ $", "ZADD ranks 1 $",
			"SADD set $", "SUNIONSTORE union set", "XADD stream * f $", "EVAL redis.call('set','k',redis.call('get','b')) 0",
		} {
			c.do(strings.ReplaceAll(command, "$", strings.Repeat(fmt.Sprint(round), 200)))
		}
		reshape()
	}
	want := c.read(resident)
	var got []step
	for {
		changes, err := cold.Next(t.Context())
		if errors.Is(err, io.EOF) {
			break
		}
		if require.NoError(t, err); len(changes) > 0 {
			got = append(got, step{changes, cold.Token()})
		}
		cold.Spill()
	}
	_, files := cold.Usage()
	require.Positive(t, files)
	require.Equal(t, want, got)
}

const filledBytes = 32 * 64 * 8 << 10

// fill overwrites filledBytes of values with a digit. Each round skips some keys, so that no file is entirely dead.
func (c *testCluster) fill(round int) {
	const script = `for i = 1, 64 do
		if i > tonumber(ARGV[2]) then redis.call('set', ARGV[1] .. ':' .. i, string.rep(ARGV[2], 8192)) end
	end`
	for batch := range 32 {
		_, err := c.client.Do(c.t.Context(), "EVAL", script, "0", fmt.Sprint(batch), fmt.Sprint(round))
		require.NoError(c.t, err)
	}
}

var oneKey = changefeed.Filter{Name: []byte("7:64"), Exact: true}

func TestMemoryAndTemporaryFilesStayBounded(t *testing.T) {
	c, temporary := startCluster(t, 1), t.TempDir()
	c.fill(0)
	c.backUp()
	t.Setenv("TMPDIR", temporary)
	f := c.open(changefeed.Options{Filter: oneKey, SpillBytes: 1 << 20})
	for round := 1; round < 5; round++ {
		memory, files := f.Usage()
		require.Less(t, memory, int64(filledBytes/4))
		require.Less(t, files, int64(3*filledBytes))
		c.fill(round)
		require.Equal(t, strings.Repeat(fmt.Sprint(round-1), 8192), string(c.read(f)[0].changes[0].Previous))
	}
	visible, err := os.ReadDir(temporary)
	require.NoError(t, err)
	require.Empty(t, visible, "a process that is killed would leave these behind")
}

func TestFeedUsesMemoryWithoutATemporaryDirectory(t *testing.T) {
	c := startCluster(t, 1)
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	var warnings []error
	f := c.open(changefeed.Options{Filter: oneKey, SpillBytes: 1 << 20, OnSpillError: func(err error) { warnings = append(warnings, err) }})
	c.fill(0)
	c.fill(1)
	require.Equal(t, strings.Repeat("0", 8192), string(c.read(f)[1].changes[0].Previous))
	require.Len(t, warnings, 1)
	require.ErrorIs(t, warnings[0], os.ErrNotExist)
}
