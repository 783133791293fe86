package workspace_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestStagedValuesAreThoseOfTheirCommandAndSurviveSnapshots(t *testing.T) {
	one, many := newCluster(t, 1), newCluster(t, 4)
	fill(one)
	fill(many)
	many.blockBytes = 3000
	blocks := 0
	many.afterBlock = func(partition uint32) {
		var file bytes.Buffer
		st, restored := many.partitions[partition].Store, store.New(0)
		snapshot := st.Snapshot()
		_, err := snapshot.WriteTo(&file)
		require.NoError(t, err)
		_, err = store.Distribute(bytes.NewReader(file.Bytes()), func([]byte) *store.Store { return nil }, 0)
		require.NoError(t, err)
		require.NoError(t, restored.Restore(&file))
		require.Equal(t, st.Hash(), restored.Hash())
		many.partitions[partition].Store, blocks = restored, blocks+1
	}
	for _, lines := range [][]string{
		{"LPOP aL", "LSET aL 300 x", "COPY aL dL", "LSET aL 300 y", "LSET dL 300 z", "RPOP dL", "COPY dL cL REPLACE", "RENAME aL dL"},
		{"APPEND aK x", "COPY aK dK", "SETRANGE aK 5 y", "SETRANGE dK 6 z"},
		{"HPEXPIRE aH 9000 FIELDS 1 " + member(1), "PEXPIRE aH 8000", "RENAME aH dH", "HGET dH " + member(2)},
		{"COPY aZ dZ", "ZREM aZ " + member(3), "ZSCORE dZ " + member(3)},
		{"XREADGROUP GROUP g c COUNT 2 STREAMS aX >", "RENAME aX dX"},
		{"SUNIONSTORE dS aS bS", "SREM dS " + member(4)},
		{"RENAME aS cS", "SCARD cS", "stop"},
	} {
		require.Equal(t, one.direct(one.script(runLines, lines...)), many.commit(many.script(runLines, lines...))[0], lines)
	}
	require.Greater(t, blocks, 50)
	require.Equal(t, one.contents(), many.contents())
	require.Equal(t, one.events, many.events)
}

func TestMovingACollectionNeedsMemoryForOnlyOneBlock(t *testing.T) {
	c := newCluster(t, 4)
	for i := range 5000 { // 5 MB
		c.direct(c.call("HSET a " + strconv.Itoa(i) + " " + strings.Repeat("v", 1000)))
	}
	c.memory, c.blockBytes = 512<<10, 32<<10
	logged := 0
	c.afterBlock = func(uint32) {
		require.Less(t, c.logged-logged, 2*c.blockBytes)
		logged = c.logged
	}
	var multi command.Transaction
	for _, line := range []string{"COPY a b", "EXPIRE b 100"} {
		multi.Add(c.call(line).Spec, c.call(line).Args, 2)
	}
	spec, args := multi.Command(nil)
	require.Equal(t, "*2 :1 :1", c.commit(command.NewCall(spec, args, 2))[0])
	require.Equal(t, "+OK", c.commit(c.call("RENAME b c"))[0])
	require.Less(t, c.logged-logged, 1<<10, "the commit does not contain the value")
	require.Equal(t, ":5000", c.direct(c.call("HLEN c")))
	require.Equal(t, ":1000", c.direct(c.call("HSTRLEN c 4999")))
}

func TestLongStringsMoveWithoutEnteringTheWorkspace(t *testing.T) {
	one, many := newCluster(t, 1), newCluster(t, 4)
	many.blockBytes = 30_000
	both := func(line string) {
		for _, c := range []*cluster{one, many} {
			c.direct(c.call(line))
		}
	}
	var text strings.Builder
	for i := range 40_000 {
		text.WriteString(strconv.Itoa(i))
	}
	for _, test := range []struct {
		lines   []string
		fetches bool
	}{
		{lines: []string{"COPY a b", "EXPIRE b 100", "RENAME b c", "RENAMENX a c", "SET a short"}},
		{lines: []string{"RENAME a b", "COPY b c", "COPY c a", "COPY b a", "DEL b"}},
		{lines: []string{"RENAME a b", "SET a other", "GETRANGE b 100000 100010", "APPEND b x", "COPY b c"}, fetches: true},
		{lines: []string{"COPY a b", "SETRANGE a 5 x", "COPY b c", "GETRANGE c 0 10"}},
		{lines: []string{"COPY a b", "SETRANGE a 5 x", "COPY b c", "GET c"}, fetches: true},
		{lines: []string{"RENAME a b", "RENAME b bb", "STRLEN bb"}, fetches: true},
	} {
		for _, key := range []string{"b", "bb", "c"} {
			both("DEL " + key)
		}
		both("SET a " + text.String() + " EX 1000")
		calls := func(c *cluster) *command.Call {
			var multi command.Transaction
			for _, line := range test.lines {
				multi.Add(c.call(line).Spec, c.call(line).Args, 2)
			}
			spec, args := multi.Command(nil)
			return command.NewCall(spec, args, 2)
		}
		many.fetched = 0
		require.Equal(t, one.direct(calls(one)), many.commit(calls(many))[0], test.lines)
		require.Equal(t, test.fetches, many.fetched > text.Len(), test.lines)
		require.Equal(t, one.contents(), many.contents(), test.lines)
	}
	require.Equal(t, one.events, many.events)
}

func TestStagedCommandsHaveTheEffectsAndEventsOfOnePartition(t *testing.T) {
	one, many := newCluster(t, 1), newCluster(t, 4)
	fill(one)
	fill(many)
	many.blockBytes = 100
	blocks := 0
	many.afterBlock = func(uint32) { blocks++ }
	lines := []string{"SET dlong " + strings.Repeat("v", 5000), "PEXPIRE dlong 9000", "RENAME dlong clong"}
	for i := range 50 {
		lines = append(lines, "LMOVE aL dL LEFT RIGHT", "XADD cstream * f "+member(i), "MSET a1 "+member(i)+" b1 "+member(i))
	}
	require.Equal(t, one.direct(one.script(runLines, lines...)), many.commit(many.script(runLines, lines...))[0])
	require.Greater(t, blocks, 5)
	require.Equal(t, one.contents(), many.contents())
	require.Equal(t, one.events, many.events)
}
