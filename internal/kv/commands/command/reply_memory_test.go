package command_test

import (
	"bytes"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func callOfLine(line string, proto uint8) *command.Call {
	args := bytes.Fields([]byte(line))
	return command.NewCall(catalog.Commands.Executable(args), args, proto)
}

func storeAfter(t *testing.T, lines ...string) *store.Store {
	ctx := &command.Context{Store: store.New(1), Partitions: 1}
	for _, line := range lines {
		c := callOfLine(line, 2)
		c.Run(ctx)
		require.False(t, c.Out.IsError(), "%s", c.Out.Buf)
	}
	return ctx.Store
}

func TestOversizedCountsAreRejectedEarly(t *testing.T) {
	st := storeAfter(t, "SADD s aa bb", "HSET h a 1 b 2", "ZADD z 1 aa 2 bb")
	for _, line := range []string{
		"SRANDMEMBER s -100000000", "SRANDMEMBER s -16000000", "SRANDMEMBER s -9223372036854775807",
		"HRANDFIELD h -100000000", "HRANDFIELD h -10000000 WITHVALUES",
		"ZRANDMEMBER z -100000000", "ZRANDMEMBER z -10000000 WITHSCORES",
	} {
		c := callOfLine(line, 2)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		c.Run(&command.Context{Store: st, Partitions: 1})
		runtime.ReadMemStats(&after)
		require.Contains(t, string(c.Out.Buf), "-ERR the reply would have more than 120 MiB", line)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(8<<20), line)
	}
}

// A deferred read reports the size of its reply, and succeeds when it is retried with the memory that it asked for.
func TestADeferredReadIsMeasuredExactly(t *testing.T) {
	long := strings.Repeat("x", 40_000)
	var lines []string
	for _, name := range []string{"a" + long, "b" + long, "c" + long} {
		lines = append(lines, "SET "+name+" "+long, "RPUSH l "+name, "SADD s "+name, "HSET h "+name+" v", "ZADD z 1.5 "+name,
			"XADD x * f "+name, "GEOADD g 13 38 "+name)
	}
	st := storeAfter(t, lines...)
	var contexts command.ContextPool
	for _, line := range []string{
		"MGET a" + long + " none b" + long, "LRANGE l 0 -1", "SMEMBERS s", "SUNION s s", "HGETALL h", "HSCAN h 0",
		"ZRANGE z 0 -1 WITHSCORES", "XRANGE x - +", "XREAD STREAMS x 0", "XINFO STREAM x FULL", "KEYS *", "SCAN 0 COUNT 1000",
		"SORT_RO l ALPHA", "DUMP l", "GEOSEARCH g FROMLONLAT 13 38 BYRADIUS 1 km ASC WITHCOORD WITHDIST",
	} {
		for proto := uint8(2); proto <= 3; proto++ {
			whole, c := callOfLine(line, proto), callOfLine(line, proto)
			contexts.Read(whole, st, 1, 0, 1, ring.Spread)
			var account command.Account
			account.Init(budget.New(0, nil), budget.Replies)
			c.Charge(&account, true)
			contexts.Read(c, st, 1, 0, 1, ring.Spread)
			size, need, deferred := c.Deferred()
			require.True(t, deferred, "%.20s", line)
			require.EqualValues(t, len(whole.Out.Buf), size, "%.20s", line)

			account.Reset()
			account.Force(need)
			account.Prepay()
			c.Repeat()
			c.Charge(&account, true)
			contexts.Read(c, st, 1, 0, 1, ring.Spread)
			require.True(t, bytes.Equal(whole.Out.Buf, c.Out.Buf), "%.20s", line)
		}
	}
}

// The leader of a forwarded read does not wait for memory, so the read has to succeed in one attempt when the budget is free.
func TestAReplyThatFitsAnIdleBudgetIsNotDeferred(t *testing.T) {
	var account command.Account
	account.Init(budget.New(384<<20, func() uint64 { return 384 << 20 }), budget.Forwarded)
	account.Window = budget.Unlimited
	c := callOfLine("MGET"+strings.Repeat(" big", 30), 2)
	c.Charge(&account, true)
	c.Allowance().WillCopy()
	new(command.ContextPool).Read(c, storeAfter(t, "SETRANGE big 1048575 x"), 1, 0, 1, ring.Spread)
	require.Greater(t, len(c.Out.Buf), 30<<20)
}

// Replicas omit different parts of a long reply, which must not affect the CommitRecord that they store.
func TestCommitRecordOmitsIncompleteReply(t *testing.T) {
	var tx command.Transaction
	get := callOfLine("GET big", 2)
	tx.Add(get.Spec, get.Args, 2)
	_, program := tx.Command(nil)
	for _, isFollower := range []bool{false, true} {
		st := storeAfter(t, "SETRANGE big 2000000 x")
		var r command.Reply
		if isFollower {
			r.MarkUnread()
		}
		args := append([][]byte{[]byte("ringkv.decide"), []byte("12345678"), nil}, program[1:]...)
		require.NoError(t, catalog.Commands.Apply(&command.Context{Store: st, Partitions: 1}, args, &r))
		require.Equal(t, isFollower, len(r.Buf) < 1000)
		d, ok := twophase.ParseCommitRecord(st.Metadata(store.CommitRecords, "12345678"))
		require.True(t, ok)
		require.Empty(t, d.Reply)
	}
}

func TestAFollowerDropsTheLongRepliesToTheWritesOfATransaction(t *testing.T) {
	var tx command.Transaction
	for i := range 20 {
		c := callOfLine("GETEX big PXAT "+strconv.Itoa(1000+i), 2)
		tx.Add(c.Spec, c.Args, 2)
	}
	_, args := tx.Command(nil)
	st := storeAfter(t, "SETRANGE big 600000 x")
	var r command.Reply
	r.MarkUnread()
	require.NoError(t, catalog.Commands.Apply(&command.Context{Store: st, Partitions: 1}, args, &r))
	require.Less(t, len(r.Buf), 2<<20)
	require.False(t, r.IsComplete())
	it, _ := st.Get([]byte("big"))
	require.EqualValues(t, 1019, it.ExpireAt)
}

func TestXREADIsMeasuredBeforeItIsBuilt(t *testing.T) {
	st := storeAfter(t, "XADD x * f "+strings.Repeat("v", 1<<20))
	c := callOfLine("XREAD STREAMS"+strings.Repeat(" x", 30)+strings.Repeat(" 0", 30), 2)
	var account command.Account
	account.Init(budget.New(0, nil), budget.Replies)
	c.Charge(&account, true)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	new(command.ContextPool).Read(c, st, 1, 0, 1, ring.Spread)
	runtime.ReadMemStats(&after)
	size, _, deferred := c.Deferred()
	require.True(t, deferred)
	require.Greater(t, size, int64(30<<20))
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(8<<20))
}

func TestDumpIsDeferredBeforeItsPayloadIsBuilt(t *testing.T) {
	st, b := storeAfter(t, "SETRANGE big 8388607 x"), fullNodeBudget()
	b.Add(budget.Replies, b.Capacity())
	var account command.Account
	account.Init(b, budget.Replies)
	c := callOfLine("DUMP big", 2)
	c.Charge(&account, true)
	new(command.ContextPool).Read(c, st, 1, 0, 1, ring.Spread)
	_, need, deferred := c.Deferred()
	require.True(t, deferred)
	require.GreaterOrEqual(t, need, int64(16<<20))
}

// A cross-partition read builds its reply in one run, as a transaction does.
func TestAReadWithinATransactionFitsTheMemoryThatItWaitedFor(t *testing.T) {
	st, b := storeAfter(t, "RPUSH l"+strings.Repeat(" "+strings.Repeat("x", 1000), 1100)), fullNodeBudget()
	b.Add(budget.Replies, b.Capacity())
	var account command.Account
	account.Init(b, budget.Replies)
	run := func() *command.Call {
		c := callOfLine("LRANGE l 0 -1", 2)
		c.Charge(&account, true)
		(&command.Context{Store: st, Partitions: 1}).ExecuteWithin(c.Spec, c.Args, &c.Out)
		return c
	}
	_, need, deferred := run().Deferred()
	require.True(t, deferred)
	account.Reset()
	account.Force(need + 1024)
	account.Prepay()
	require.Greater(t, len(run().Out.Buf), 1100*1000)
}
