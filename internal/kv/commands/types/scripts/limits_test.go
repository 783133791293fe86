package scripts_test

import (
	"bytes"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// limited returns a script call for a node with 16 MiB free and a 16 MiB budget. The script may add 12 MiB of data and
// use 8 MiB of memory.
func limited(format int, words ...string) *command.Call {
	var args [][]byte
	for _, w := range words {
		args = append(args, []byte(w))
	}
	caller := scripts.Caller{Format: format, Limits: scripts.LimitsFor(16<<20, 16<<20)}
	spec, args := scripts.Command(catalog.Commands.Lookup(args[0]), args, &caller)
	return command.NewCall(spec, args, 2)
}

func TestScriptLimitsComeFromLogEntry(t *testing.T) {
	const fill = "local v = string.rep('x', 2^20) for i = 1, ARGV[1] do redis.pcall('SET', ARGV[2] .. i, v) end return 1"
	ctx := &command.Context{Store: store.New(1), Partitions: 1}
	apply := func(c *command.Call) string {
		require.NoError(t, catalog.Commands.Apply(ctx, c.Args, &c.Out))
		return string(c.Out.Buf)
	}
	require.Regexp(t, `^-OOM .* more than the 12 MiB`, apply(limited(5, "EVAL", fill, "0", "13", "a")))
	require.Zero(t, ctx.Store.Len())
	require.Equal(t, ":1\r\n", apply(limited(5, "EVAL", fill, "0", "7", "a")))
	require.Regexp(t, `^-OOM`, apply(limited(5, "EVAL", fill, "0", "7", "b")), "scripts in one entry share the limit")
	require.Equal(t, ":1\r\n", apply(limited(5, "EVAL", fill, "0", "3", "c")), "small writes are always allowed")
	ctx.Begin(&batch.Batch{})
	require.Equal(t, ":1\r\n", apply(limited(5, "EVAL", fill, "0", "7", "b")))
	require.Equal(t, ":1\r\n", apply(limited(4, "EVAL", fill, "0", "13", "d")), "older nodes do not enforce the limit")

	full := limited(5, "EVAL", "redis.call('DEL', 'a1') "+fill, "0", "13", "e")
	full.Args = full.Spec.WhenFull(full.Args, command.ErrOOM)
	require.Regexp(t, `^-OOM .* The script added`, apply(full), "an initial delete does not lift the limit")

	require.Contains(t, apply(limited(5, "EVAL", "return #string.rep('x', 9 * 2^20)", "0")), "more than 8 MiB of memory")
	const publish = "local s = string.rep('x', 1e6) for i = 1, 5 do redis.call('PUBLISH', 'c', s) end return 1"
	require.Contains(t, apply(limited(5, "EVAL", publish, "0")), "a script can publish at most 4 MiB")
	require.Equal(t, ":1\r\n", apply(limited(4, "EVAL", publish, "0")))
	const mget = "local t = {} for i = 1, 500 do t[i] = 'a1' end return #redis.call('MGET', unpack(t))"
	require.Contains(t, apply(limited(5, "EVAL", mget, "0")), "exceed the script memory limit of 8 MiB")
}

func TestReadOnlyScriptIsDeferredWithoutMemory(t *testing.T) {
	b, st := budget.New(1, func() uint64 { return 1 }), store.New(1)
	var account command.Account
	account.Init(b, budget.Replies)
	var contexts command.ContextPool
	run := func(text string) (reply []byte, need int64, deferred bool) {
		c := limited(5, "EVAL_RO", text, "0")
		c.Charge(&account, true)
		contexts.Read(c, st, 1, 0, 1, ring.Spread)
		_, need, deferred = c.Deferred()
		return bytes.TrimSpace(c.Out.Buf), need, deferred
	}
	const large = "local ok, text = pcall(string.rep, 'x', 6 * 2^20) return #text"
	b.Add(budget.Requests, 15<<20)
	reply, _, deferred := run("return 1")
	require.False(t, deferred)
	require.Equal(t, ":1", string(reply))
	_, need, deferred := run(large)
	require.True(t, deferred)
	require.EqualValues(t, 12<<20, need)

	b.Add(budget.Requests, -15<<20)
	account.Force(need)
	account.Prepay()
	reply, _, deferred = run(large)
	require.False(t, deferred)
	require.Equal(t, ":6291456", string(reply))
}

func TestFieldsCanBeGivenAnExpiryOnAFullNode(t *testing.T) {
	ctx := &command.Context{Store: store.New(1), Partitions: 1}
	apply := func(c *command.Call) string {
		require.NoError(t, catalog.Commands.Apply(ctx, c.Args, &c.Out))
		return string(c.Out.Buf)
	}
	require.Equal(t, ":1\r\n", apply(limited(5, "EVAL", "return redis.call('HSET', 'h', 'f', 'v')", "0")))
	for _, name := range []string{"hexpire", "hpexpire", "hexpireat", "hpexpireat"} {
		require.Zero(t, catalog.Commands.Lookup([]byte(name)).Flags&command.DenyOOM, name)
		for format, want := range map[int]string{4: "^-OOM", 5: "^:1"} {
			c := limited(format, "EVAL", "return redis.call(ARGV[1], 'h', 1000, 'FIELDS', 1, 'f')[1]", "0", name)
			c.Args = c.Spec.WhenFull(c.Args, command.ErrOOM)
			require.Regexp(t, want, apply(c), "%s in format %d", name, format)
		}
	}
}

func TestValuesThatAScriptReplacesAgainAreNotAddedData(t *testing.T) {
	for body, fits := range map[string]bool{
		"redis.call('SET', 'k', v)":                                           true,
		"redis.call('SETEX', 'k' .. i, 9, v) redis.call('DEL', 'k' .. i)":     true,
		"redis.call('SET', 'k' .. i, v)":                                      false,
		"redis.call('SET', 'k', v) redis.call('RENAME', 'k', 'k' .. i)":       false,
		"redis.call('SET', 'k' .. i, v) redis.call('SET', 'k' .. i, 1, 'NX')": false,
	} {
		ctx := &command.Context{Store: store.New(1), Partitions: 1}
		ctx.LimitGrowth(command.GrowthLimit{Bytes: 100_000})
		c := limited(6, "EVAL", "local v = string.rep('x', 1e4) for i = 1, 50 do "+body+" end return 1", "0")
		require.NoError(t, catalog.Commands.Apply(ctx, c.Args, &c.Out))
		require.Equal(t, fits, !ctx.IsDeferred(), body)
		require.Equal(t, fits, string(c.Out.Buf) == ":1\r\n", body)
	}
}

func TestMessagesCountTowardTheLimitExceptInOldLogEntries(t *testing.T) {
	for format, deferred := range map[int]bool{7: false, 8: true} {
		ctx := &command.Context{Store: store.New(1), Partitions: 1, Format: format}
		ctx.CountReceivers = func(command.Message) int64 { return 0 }
		ctx.LimitGrowth(command.GrowthLimit{Bytes: 100_000})
		for i := range 2 {
			c := limited(format, "EVAL", "redis.call('PUBLISH', 'c', string.rep('x', 6e4))", "0")
			require.NoError(t, catalog.Commands.Apply(ctx, c.Args, &c.Out))
			require.Equal(t, deferred && i == 1, ctx.IsDeferred(), "format %d", format)
		}
	}
}

func TestCopiesAfterAScriptCountTowardTheLimitExceptInOldLogEntries(t *testing.T) {
	for format, deferred := range map[int]bool{6: false, 7: true} {
		var tx command.Transaction
		script := limited(format, "EVAL", "return redis.call('SETRANGE', KEYS[1], 6e4, 'x')", "1", "k")
		tx.Add(script.Spec, script.Args, 2)
		tx.Add(catalog.Commands.Lookup([]byte("copy")), [][]byte{[]byte("copy"), []byte("k"), []byte("other")}, 2)
		spec, args := tx.Command(nil)
		require.Equal(t, format, spec.NeededFormat(args))

		ctx := &command.Context{Store: store.New(1), Partitions: 1, Format: format}
		ctx.LimitGrowth(command.GrowthLimit{Bytes: 100_000})
		require.NoError(t, catalog.Commands.Apply(ctx, args, new(command.Reply)))
		require.Equal(t, deferred, ctx.IsDeferred(), "format %d", format)
		require.Equal(t, !deferred, ctx.Head([]byte("other")).Exists(), "format %d", format)
	}
}

func TestCopiesForARollbackCountTowardTheLimitExceptInOldLogEntries(t *testing.T) {
	const fill = `for i = 1, 400 do redis.call('SETRANGE', 's' .. i, 3e4, 'x') end
		for i = 1, 12000 do redis.call('HSET', 'wide', i, string.rep('x', 1e3)) redis.call('HSET', 'narrow', i, 1) end`
	ctx := &command.Context{Store: store.New(1), Partitions: 1, Table: catalog.Commands}
	require.Equal(t, "$-1", evalInFormat(ctx, 8, "", fill))
	isDeferred := func(format int, loop string) bool {
		ctx.Store.Begin()
		defer ctx.Store.Rollback()
		ctx.Format = format
		ctx.LimitGrowth(command.GrowthLimit{Bytes: 1 << 20})
		c := limited(format, "EVAL", loop, "0")
		require.NoError(t, catalog.Commands.Apply(ctx, c.Args, &c.Out))
		require.Equal(t, !ctx.IsDeferred(), string(c.Out.Buf) == "$-1\r\n", "%s: %s", loop, c.Out.Buf)
		return ctx.IsDeferred()
	}
	for loop, fits := range map[string]bool{
		"for i = 1, 400 do redis.call('SETBIT', 's' .. i, 0, 1) end":     false,
		"for i = 1, 400 do redis.call('SETBIT', 's' .. i % 9, i, 1) end": true,
		"for i = 1, 400 do redis.call('EXPIRE', 's' .. i, 100) end":      true,
		"for i = 1, 400 do redis.call('SETNX', 's1', 1) end":             true,
		"for i = 1, 400 do redis.call('DEL', 's' .. i) end":              true,
		"for i = 1, 12000, 2 do redis.call('HDEL', 'wide', i) end":       false,
		"for i = 1, 12000, 2 do redis.call('HDEL', 'narrow', i) end":     true,
	} {
		require.Equal(t, !fits, isDeferred(8, loop), loop)
		require.False(t, isDeferred(7, loop), loop)
	}
}

func TestScriptsOfATransactionShareTheirCopiesAndFailTogether(t *testing.T) {
	ctx := &command.Context{Store: store.New(1), Partitions: 1, Format: 8}
	var tx command.Transaction
	for i := range 200 {
		key := strconv.Itoa(i)
		ctx.Store.Set([]byte(key), make([]byte, 60_000), 0)
		script := limited(8, "EVAL", "return redis.call('APPEND', KEYS[1], 'x')", "1", key)
		tx.Add(script.Spec, script.Args, 2)
	}
	_, args := tx.Command(nil)
	ctx.LimitGrowth(command.GrowthLimit{Bytes: 1 << 20, Refusal: "OOM"})
	r := command.Reply{Proto: 2}
	require.NoError(t, catalog.Commands.Apply(ctx, args, &r))
	require.Equal(t, "-OOM\r\n", string(r.Buf))
	require.Equal(t, 60_000, ctx.Store.ValueLen([]byte("0")))
}

func TestStoredResultsCountByTheirOwnSizeExceptInOldLogEntries(t *testing.T) {
	const fill = "for i = 1, 5000 do redis.call('GEOADD', 'places', i / 100, 0, i) end"
	for _, c := range []struct {
		limit   int64
		command string
		fits    bool
	}{
		{50_000, "'ZRANGESTORE', i, 'places', 0, 9", true},
		{500_000, "'ZDIFFSTORE', i, 2, 'places', 'places'", true},
		{500_000, "'GEOSEARCHSTORE', i, 'places', 'FROMMEMBER', 7, 'BYRADIUS', 3, 'km'", true},
		{500_000, "'ZRANGESTORE', i, 'places', 0, -1", false},
		{500_000, "'ZDIFFSTORE', i, 2, 'places', 'none'", false},
	} {
		for _, format := range []int{7, 8} {
			ctx := &command.Context{Store: store.New(1), Partitions: 1, Table: catalog.Commands, Format: format}
			require.Equal(t, "$-1", evalInFormat(ctx, format, "", fill))
			ctx.LimitGrowth(command.GrowthLimit{Bytes: c.limit})
			call := limited(format, "EVAL", "for i = 1, 30 do redis.call("+c.command+") end", "0")
			require.NoError(t, catalog.Commands.Apply(ctx, call.Args, &call.Out))
			require.Equal(t, c.fits && format == 8, string(call.Out.Buf) == "$-1\r\n", "%s in format %d: %s", c.command, format, call.Out.Buf)
		}
	}
}
