package catalog_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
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

func TestTransactionsThatMayBeUndoneCountEveryStringThatTheyChange(t *testing.T) {
	c := catalogtest.NewContext()
	memoryWith := func(lines ...string) int64 {
		for i := range 10 {
			runLine(t, c, fmt.Sprint("SETRANGE k", i, " 99999 x"))
			lines = append(lines, fmt.Sprint("SETBIT k", i, " 0 1"), fmt.Sprint("SETBIT k", i, " 1 1"))
		}
		var transaction command.Transaction
		for _, line := range lines {
			call := catalogtest.Call(t, line)
			transaction.Add(call.Spec, call.Args, 2)
		}
		spec, args := transaction.Command(nil)
		return command.NewCall(spec, args, 2).Cost(c.Store, true).Memory
	}
	require.EqualValues(t, 100_000, memoryWith())
	require.EqualValues(t, 1_000_000, memoryWith("JSON.TYPE a", "JSON.TYPE b"))
}

func TestABatchCountsEachCopiedValueOnce(t *testing.T) {
	c, seen := contextWithMembers(t), map[string]bool{}
	var copied []int64
	for _, line := range []string{"SET b x", "STRLEN b", "EXPIRE b 10", "SETBIT b 0 1"} {
		copied = append(copied, catalogtest.Call(t, line).CopiedBytes(c.Store, seen))
	}
	require.Equal(t, []int64{0, 0, 1_000_001, 0}, copied)
}

// costlyLines have one command for each way in which work is counted.
var costlyLines = []string{
	"SINTERCARD 2 s s", "SUNIONSTORE d s", "ZRANGESTORE d z 0 -1", "SORT_RO s LIMIT 0 1", "LCS a a LEN", "PFCOUNT h h h h h h h h",
	"GEORADIUS_RO z -180 -85 100 km COUNT 1", "SSCAN s 0 COUNT 10000 MATCH none",
}

// callsWithin returns how often a script can repeat a command in a three hundredth of its steps.
func callsWithin(t *testing.T, c *command.Context, format int, line string) int {
	const loop = "for i = 1, ARGV[1] do redis.call(unpack(ARGV, 2)) end"
	for calls := 1; ; calls *= 2 {
		args := append([][]byte{[]byte("EVAL"), []byte(loop)}, catalogtest.Args(fmt.Sprint("0 ", calls, " ", line))...)
		spec, args := scripts.Command(catalog.Commands.Lookup(args[0]), args, &scripts.Caller{Format: format})
		call := command.NewCall(spec, args, 2)
		c.WorkLimit = command.NewWorkLimit(-2990) // each missing command lowers the limit by 5,000 steps
		call.Run(c)
		reply := string(call.Out.Buf)
		if reply != "$-1\r\n" {
			require.Contains(t, reply, "Script stopped", line)
			return calls / 2
		}
	}
}

func TestScriptsCountCostlyCommandsExceptInOldLogEntries(t *testing.T) {
	c := contextWithMembers(t)
	runLine(t, c, "SETRANGE a 600 x")
	runLine(t, c, "PFADD h x")
	for _, line := range costlyLines {
		calls := callsWithin(t, c, formats.BoundedWork, line)
		require.GreaterOrEqual(t, calls, 4, line)
		require.LessOrEqual(t, calls, 16, line)
	}
	require.Greater(t, callsWithin(t, c, formats.BoundedWork-1, "LCS a a LEN"), 100)
}

func TestScriptsPayOnlyForThePartOfAKeyThatACommandVisits(t *testing.T) {
	c := contextWithMembers(t)
	for _, line := range []string{"SINTERCARD 2 s s LIMIT 1", "ZINTERCARD 2 z z LIMIT 1", "BITCOUNT b 0 10", "GEORADIUS_RO z 0 0 1 km"} {
		require.Greater(t, callsWithin(t, c, formats.BoundedWork, line), 100, line)
	}
}

func TestTransactionsThatRepeatCostlyCommandsFailAsAWhole(t *testing.T) {
	c := catalogtest.NewContext()
	runLine(t, c, "SETRANGE b 4000000 x")
	run := func(line string, times int) string {
		var transaction command.Transaction
		for _, each := range append([]string{"INCR n"}, slices.Repeat([]string{line}, times)...) {
			call := catalogtest.Call(t, each)
			transaction.Add(call.Spec, call.Args, 2)
		}
		spec, args := transaction.Command(nil)
		call := command.NewCall(spec, args, 2)
		call.Run(c)
		return string(call.Out.Buf)
	}
	require.Equal(t, "-"+command.ErrTransactionTooLong+"\r\n", run("BITOP OR d b b b b", 400))
	require.Equal(t, ":0\r\n", runLine(t, c, "EXISTS n"))
	require.NotContains(t, run("BITOP OR d b b b b", 10), "-")
	require.NotContains(t, run("BITCOUNT b 0 1000", 2000), "-", "only the range counts")
}

// contextWithLists returns a context with 40 lists of about 300 KB, in which every third element is x.
func contextWithLists(t *testing.T) *command.Context {
	c := catalogtest.NewContext()
	for i := range 40 {
		runLine(t, c, fmt.Sprint("RPUSH k", i, strings.Repeat(" x "+strings.Repeat("a", 150)+" "+strings.Repeat("b", 150), 1000)))
	}
	return c
}

func TestTransactionsThatMayBeUndoneCountTheLeavesThatTheyChange(t *testing.T) {
	c := contextWithLists(t)
	memory := func(count int) int64 {
		var transaction command.Transaction
		for i := range 40 {
			call := catalogtest.Call(t, fmt.Sprint("LREM k", i, " ", count, " x"))
			transaction.Add(call.Spec, call.Args, 2)
		}
		spec, args := transaction.Command(nil)
		return command.NewCall(spec, args, 2).Cost(c.Store, false).Memory
	}
	require.InEpsilon(t, 12e6, memory(0), 0.2)
	require.Less(t, memory(-1), int64(100_000))
}

func TestScriptsCountTheLeavesFromWhichTheyRemoveElements(t *testing.T) {
	c := contextWithLists(t)
	run := func(element string) string {
		args := [][]byte{[]byte("EVAL"), []byte("for i = 0, 39 do redis.call('LREM', 'k' .. i, 0, ARGV[1]) end"), []byte("0"), []byte(element)}
		_, args = scripts.Command(catalog.Commands.Lookup(args[0]), args, &scripts.Caller{Format: 8, Limits: scripts.LimitsFor(0, 16<<20)})
		c.LimitGrowth(command.GrowthLimit{Bytes: 1 << 20, Refusal: "OOM"})
		reply := command.Reply{Proto: 2}
		require.NoError(t, catalog.Commands.Apply(c, args, &reply))
		return string(reply.Buf)
	}
	require.Equal(t, "$-1\r\n", run("none"))
	require.Equal(t, "-OOM\r\n", run("x"))
	require.Equal(t, ":3000\r\n", runLine(t, c, "LLEN k0"))
}
