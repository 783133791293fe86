package command_test

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// fullNodeBudget returns a budget of 16 MiB.
func fullNodeBudget() *budget.Budget { return budget.New(64<<20, func() uint64 { return 64 << 20 }) }

// chargedTo charges a write to b, on behalf of a new client that never reads the reply.
func chargedTo(b *budget.Budget, c *command.Call) *command.Call {
	account := new(command.Account)
	account.Init(b, budget.Replies)
	c.Charge(account, false)
	return c
}

func applyCall(t *testing.T, st *store.Store, c *command.Call) string {
	require.NoError(t, catalog.Commands.Apply(&command.Context{Store: st, Partitions: 1}, c.Args, &c.Out))
	return string(c.Out.Buf)
}

func callOfTransaction(t *testing.T, lines ...string) *command.Call {
	spec, args := transactionOf(t, lines...).Command(nil)
	return command.NewCall(spec, args, 2)
}

func storeWithLargeValues(t *testing.T) *store.Store {
	value := strings.Repeat("x", 1<<20)
	return storeAfter(t, "SET s "+value, "RPUSH l "+value, "HSET h f "+value, "XGROUP CREATE x g 0 MKSTREAM", "XADD x 1 f "+value,
		"XREADGROUP GROUP g c STREAMS x >")
}

const returnsLargeValue = "EVAL redis.call('incr',KEYS[1]);return(redis.call('get',KEYS[2])) 2 n s"

func TestRepliesToWritesStayWithinTheBudget(t *testing.T) {
	st := storeWithLargeValues(t)
	for _, line := range []string{
		"GETEX s PERSIST", "SET s v NX GET", "HGETEX h FIELDS 1 f", "LMOVE l l LEFT RIGHT", returnsLargeValue,
		"XREADGROUP GROUP g c STREAMS x 0", "XCLAIM x g c 0 1", "XAUTOCLAIM x g c 0 0",
	} {
		for kind, newCall := range map[string]func() *command.Call{
			"alone":            func() *command.Call { return callOfLine(line, 2) },
			"in a transaction": func() *command.Call { return callOfTransaction(t, "INCR other", line) },
		} {
			b := fullNodeBudget()
			require.Greater(t, len(applyCall(t, st, chargedTo(b, newCall()))), 1<<20, "%s %s", line, kind)
			var last string
			for range 20 {
				last = applyCall(t, st, chargedTo(b, newCall()))
			}
			require.True(t, strings.Contains(last, command.ErrReplyDiscarded), "%s %s", line, kind)
			require.LessOrEqual(t, b.Used(), b.Capacity()*9/8, "%s %s", line, kind)
		}
	}
	require.Equal(t, ":43\r\n", applyCall(t, st, callOfLine("INCR n", 2)), "each script was executed")
}

func TestRepliesToWokenClientsStayWithinTheBudget(t *testing.T) {
	st, b := storeWithLargeValues(t), fullNodeBudget()
	for id := range uint64(40) {
		c := chargedTo(b, callOfLine("BLMOVE l l LEFT LEFT 0", 2))
		ctx := &command.Context{Store: st, Partitions: 1}
		require.NoError(t, catalog.Commands.Apply(ctx, command.TakeArgs(id, c), &c.Out))
		require.Equal(t, []uint64{id}, ctx.Served)
	}
	require.LessOrEqual(t, b.Used(), b.Capacity()*9/8)
}

func TestWritesCountEveryRepetitionOfALargeValueInTheirReply(t *testing.T) {
	st := storeWithLargeValues(t)
	for _, line := range []string{
		"HGETEX h PERSIST FIELDS 20" + strings.Repeat(" f", 20), "HGETDEL h FIELDS 20" + strings.Repeat(" f", 20),
		"XREADGROUP GROUP g c STREAMS" + strings.Repeat(" x", 20) + strings.Repeat(" 0", 20), "XCLAIM x g c 0" + strings.Repeat(" 1", 20),
		"XREADGROUP GROUP g c CLAIM 0 STREAMS" + strings.Repeat(" x", 20) + strings.Repeat(" >", 20),
	} {
		require.GreaterOrEqual(t, callOfLine(line, 2).Cost(st, false).Memory, int64(60<<20), "%.40s", line)
	}
	require.Greater(t, callOfLine("XAUTOCLAIM x g c 0 0", 2).Cost(st, false).Memory, int64(3<<20))
	require.Zero(t, callOfLine("XREADGROUP GROUP g c STREAMS x >", 2).Cost(st, false))
}

func TestDataThatATransactionPopsCountsEachTimeItIsAdded(t *testing.T) {
	st := storeWithLargeValues(t)
	for _, adds := range []string{"COPY s d", "BITOP NOT d s", "SETRANGE d 1100000 x"} {
		c := callOfTransaction(t, slices.Repeat([]string{adds, "GETDEL d"}, 20)...)
		require.Greater(t, c.Growth(st), int64(19<<20), adds)
	}
}

func TestALongTransactionDiscardsRepliesBeforeItsBufferGrows(t *testing.T) {
	st, b := storeWithLargeValues(t), fullNodeBudget()
	lines := strings.Split(strings.Repeat("GETEX s PERSIST\n", 40)+"LPOP l\nINCR n", "\n")
	c := chargedTo(b, callOfTransaction(t, lines...))
	replies, ok := command.Elements([]byte(applyCall(t, st, c)))
	require.True(t, ok)
	require.Greater(t, len(replies[0]), 1<<20)
	require.Equal(t, "-"+command.ErrReplyDiscarded+"\r\n", string(replies[39]))
	require.Greater(t, len(replies[40]), 1<<20, "a popped element is never discarded")
	require.Equal(t, ":1\r\n", string(replies[41]))
	require.Less(t, b.Used(), b.Capacity()*5/4)
}

func TestRemovedDataIsReturnedFromAnExhaustedBudget(t *testing.T) {
	for _, line := range []string{"GETDEL s", "LPOP l", "SET s v GET", "HGETDEL h FIELDS 1 f", "EVAL return(redis.call('lpop',KEYS[1])) 1 l"} {
		b := fullNodeBudget()
		b.Add(budget.Replies, 2*b.Capacity())
		require.Greater(t, len(applyCall(t, storeWithLargeValues(t), chargedTo(b, callOfLine(line, 2)))), 1<<20, line)
	}
}

func TestForwardedRepliesToWritesStayWithinTheBudget(t *testing.T) {
	reply := []byte(applyCall(t, storeWithLargeValues(t), callOfLine("GETEX s", 2)))
	for line, discards := range map[string]bool{"GETEX s": true, "XCLAIM x g c 0 1": true, "GETDEL s": false} {
		b := fullNodeBudget()
		var c *command.Call
		for range 30 {
			c = chargedTo(b, callOfLine(line, 2))
			c.Receive(0, reply)
		}
		require.Equal(t, discards, string(c.Out.Buf) == "-"+command.ErrReplyDiscarded+"\r\n", line)
	}
}

func TestSortIsRefusedBeforeItsReplyIsBuilt(t *testing.T) {
	st := storeAfter(t, "SETRANGE v 1048575 x", "RPUSH names"+strings.Repeat(" v", 300))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	reply := applyCall(t, st, chargedTo(fullNodeBudget(), callOfLine("SORT names BY nosort GET *", 2)))
	runtime.ReadMemStats(&after)
	require.Contains(t, reply, "-ERR the reply would have more than 120 MiB")
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(40<<20))
}

// Reads may fill the whole budget, because they wait for their turn.
func TestAQueueScriptIsAnsweredWhileReadsFillTheBudget(t *testing.T) {
	st, b := storeAfter(t, "SETRANGE s 200000 x"), fullNodeBudget()
	b.Add(budget.Replies, b.Capacity())
	require.Greater(t, len(applyCall(t, st, chargedTo(b, callOfLine(returnsLargeValue, 2)))), 200_000)
}
