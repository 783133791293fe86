package catalog_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const tooLong = "-ERR the command would take too long"

func runLine(t *testing.T, c *command.Context, line string) string {
	call := catalogtest.Call(t, line)
	call.Run(c)
	return string(call.Out.Buf)
}

// contextWithMembers returns a context with a set s and a sorted set z of 10,000 members, and a string b of 1 MB.
func contextWithMembers(t *testing.T) *command.Context {
	c := catalogtest.NewContext()
	for i := range 10_000 {
		runLine(t, c, fmt.Sprint("SADD s ", i))
		runLine(t, c, fmt.Sprint("ZADD z 1 ", i))
	}
	runLine(t, c, "SETRANGE b 1000000 x")
	return c
}

func TestReadsThatRepeatTheirWorkAreRefused(t *testing.T) {
	c := contextWithMembers(t)
	for _, line := range []string{
		"SUNION" + strings.Repeat(" s", 3000), "SINTER" + strings.Repeat(" s", 3000), "SDIFF s" + strings.Repeat(" none", 3000),
		"ZINTERCARD 3000" + strings.Repeat(" z", 3000), "ZUNION 3000" + strings.Repeat(" z", 3000), "SORT_RO s" + strings.Repeat(" GET #", 3000),
		"SRANDMEMBER s -3000000", "ZRANDMEMBER z -3000000", "SSCAN s 0 COUNT 10000 MATCH *[" + strings.Repeat("x", 10_000) + "]",
	} {
		require.True(t, strings.HasPrefix(runLine(t, c, line), tooLong), "%.30s", line)
	}
	require.Equal(t, ":10000\r\n", runLine(t, c, "ZINTERCARD 3 z z s"))
}

func TestWritesThatRepeatTheirWorkHaveARefusal(t *testing.T) {
	c := contextWithMembers(t)
	for line, isRefused := range map[string]bool{
		"SUNIONSTORE d" + strings.Repeat(" s", 3000): true, "SUNIONSTORE d s s": false,
		"ZINTERSTORE d 3000" + strings.Repeat(" z", 3000): true, "ZINTERSTORE d 2 z s": false,
		"BITOP OR d" + strings.Repeat(" b", 3000): true, "BITOP OR d b b": false,
	} {
		require.Equal(t, isRefused, catalogtest.Call(t, line).Cost(c.Store, true).Refusal != "", "%.30s", line)
	}
}

func TestWritesCountTheValuesThatTheyCopy(t *testing.T) {
	c := contextWithMembers(t)
	for line, want := range map[string]int64{
		"EXPIRE b 10": 1_000_001, "APPEND b x": 1_000_001, "GETDEL b": 1_000_001, "SET b x GET": 1_000_001, "SETRANGE d 2000000 x": 2_000_001,
		"DEL b": 0, "SET b x": 0, "MSET b x": 0, "SADD s x": 0, "SPOP s 10": 0,
	} {
		require.Equal(t, want, catalogtest.Call(t, line).Cost(c.Store, true).Memory, line)
	}
	for _, line := range []string{"SPOP s 10000", "ZUNIONSTORE z 1 z", "SORT s STORE d"} {
		require.Greater(t, catalogtest.Call(t, line).Cost(c.Store, true).Memory, int64(500_000), line)
	}
}

func TestPatternsInOldLogEntriesHaveNoLimit(t *testing.T) {
	c := catalogtest.NewContext()
	runLine(t, c, "SET "+strings.Repeat("a", 11_000)+" 1")
	keys := "KEYS *[" + strings.Repeat("x", 10_000) + "]"
	require.True(t, strings.HasPrefix(runLine(t, c, keys), tooLong))
	c.Format = formats.BoundedWork - 1
	require.Equal(t, "*0\r\n", runLine(t, c, keys))
}

func TestTransactionsCountEveryStringThatTheyChange(t *testing.T) {
	c := catalogtest.NewContext()
	var transaction command.Transaction
	for i := range 10 {
		runLine(t, c, fmt.Sprint("SETRANGE k", i, " 99999 x"))
		for bit := range 2 {
			call := catalogtest.Call(t, fmt.Sprint("SETBIT k", i, " ", bit, " 1"))
			transaction.Add(call.Spec, call.Args, 2)
		}
	}
	spec, args := transaction.Command(nil)
	require.EqualValues(t, 1_000_000, command.NewCall(spec, args, 2).Cost(c.Store, true).Memory)
}

func TestABatchCountsEachCopiedValueOnce(t *testing.T) {
	c, seen := contextWithMembers(t), map[string]bool{}
	var copied []int64
	for _, line := range []string{"SET b x", "STRLEN b", "EXPIRE b 10", "SETBIT b 0 1"} {
		copied = append(copied, catalogtest.Call(t, line).CopiedBytes(c.Store, seen))
	}
	require.Equal(t, []int64{0, 0, 1_000_001, 0}, copied)
}

func TestALockCountsAllItsStringsButTheLongest(t *testing.T) {
	c := contextWithMembers(t)
	runLine(t, c, "SETRANGE c 99999 x")
	runLine(t, c, "SETRANGE d 9999 x")
	lock := catalogtest.Args("ringkv.lockmore id lock program b c d s none")
	require.EqualValues(t, 110_000, command.NewCall(catalog.Commands.Lookup(lock[0]), lock, 2).StepMemory(c.Store))
}
