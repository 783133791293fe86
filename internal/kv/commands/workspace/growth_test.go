package workspace_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
)

// numbered repeats a format with the numbers below n.
func numbered(format string, n int) string {
	var all strings.Builder
	for i := range n {
		fmt.Fprintf(&all, format, i)
	}
	return all.String()
}

// multi returns the transaction of some command lines.
func (c *cluster) multi(lines ...string) *command.Call {
	var tx command.Transaction
	for _, line := range lines {
		call := c.call(line)
		tx.Add(call.Spec, call.Args, 2)
	}
	spec, args := tx.Command(nil)
	return command.NewCall(spec, args, 2)
}

func allocatedBy(f func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

func TestWritesStopBeforeTheyAllocateTooMuch(t *testing.T) {
	c := newCluster(t, 2)
	c.memory = 2 << 20
	zeros, text := "["+strings.Repeat("0,", 1999)+"0]", `"`+strings.Repeat("x", 16_000)+`"`
	for _, line := range []string{
		"JSON.SET a $ " + zeros, "JSON.SET b $ " + zeros, "BF.RESERVE filter 0.01 30000000",
		"RPUSH list" + strings.Repeat(" 1", 2000), "SET text1 " + text,
	} {
		require.NotRegexp(t, "^-", c.direct(c.call(line)))
	}
	for _, line := range []string{
		"JSON.MSET a $[*] " + text + " b $[*] " + text, "JSON.SET a $[*] " + text, "BF.MADD filter" + numbered(" %d", 2000),
		"SETRANGE new 30000000 x", "SETBIT new 240000000 1", "SORT list GET text* STORE new",
	} {
		for form, call := range map[string]*command.Call{
			"alone": c.call(line), "transaction": c.multi("SET other 1", line), "script": c.script(runLines, line),
		} {
			t.Run(strings.Fields(line)[0]+"/"+form, func(t *testing.T) {
				allocated := allocatedBy(func() { require.ErrorIs(t, c.execute(new(workspace.Cache), call).Err, workspace.ErrNoMemory) })
				require.Less(t, allocated, 4*c.memory)
			})
		}
	}
}

func TestCopiesOfLoadedValuesStopEarly(t *testing.T) {
	const size = 4 << 20
	c := newCluster(t, 2)
	c.memory = size + size/8
	c.direct(c.call("RPUSH a-list" + strings.Repeat(" "+strings.Repeat("x", 1<<10), size>>10)))
	create := fmt.Sprintf("SETRANGE a %d x", size)
	for line, load := range map[string]string{
		"COPY a a2": create, "COPY a b": create, "BITOP NOT b a": create,
		"COPY a-list a2": "LPOS a-list none", "COPY a-list b": "LPOS a-list none",
	} {
		t.Run(line, func(t *testing.T) {
			without := allocatedBy(func() { require.NoError(t, c.execute(new(workspace.Cache), c.multi(load)).Err) })
			with := allocatedBy(func() {
				require.ErrorIs(t, c.execute(new(workspace.Cache), c.multi(load, line)).Err, workspace.ErrNoMemory)
			})
			require.Less(t, with-without, int64(size/2))
		})
	}
}

func TestWritesNeedNoMemoryForWhatStaysInTheirPartitions(t *testing.T) {
	c := newCluster(t, 2)
	c.memory, c.blockBytes = 1<<20, 16<<10
	c.direct(c.call("SETRANGE a 2000000 x"))
	c.direct(c.call("ZADD a-zset" + numbered(" 1 %0500d", 4000)))
	for line, want := range map[string]string{
		"SETRANGE a 4000000 x": ":4000001", "SETBIT a 15000000 1": ":0", "COPY a-zset b-copy": ":1",
		"ZRANGESTORE b-range a-zset 0 1": ":2", "BF.RESERVE filter 0.01 30000000": "+OK",
	} {
		require.Equal(t, []string{want}, c.commit(c.call(line)), line)
	}
}
