package scripts_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// read runs a read-only script as a replica does. It returns the reply, and whether that took no goroutine.
func read(pool *command.ContextPool, c *command.Context, script string, args ...string) (reply string, isInline bool) {
	spec, run := runOf(append([]string{"eval_ro", script, "0"}, args...)...)
	call := command.NewCall(spec, run, 2)
	call.Inline = true
	pool.Read(call, c.Store, c.Now, 0, 1, c.Databases)
	isInline = !call.NeedsOffload
	if !isInline {
		call.Inline = false
		pool.Read(call, c.Store, c.Now, 0, 1, c.Databases)
	}
	return string(call.Out.Buf), isInline
}

func TestOnlyBriefScriptsRunInline(t *testing.T) {
	c := catalogtest.NewContext()
	catalogtest.Run(t, c, "EVAL", "for i = 1, 2000 do redis.call('rpush', 'list', i) end", "0")
	for _, each := range []struct {
		script, reply string
		isInline      bool
	}{
		{"return redis.call('llen', 'list')", ":2000", true},
		{"return #redis.call('lrange', 'list', 0, 9)", ":10", true},
		{"return #redis.call('lrange', 'list', 0, -1)", ":2000", false},
		{"local ok, all = pcall(redis.call, 'lrange', 'list', 0, -1) return ok and #all or 0", ":2000", false},
		{"return #redis.call('keys', '*')", ":1", true},
		{"local n = 0 for i = 1, 10000 do n = n + 1 end return n", ":10000", false},
	} {
		reply, isInline := read(new(command.ContextPool), c, each.script)
		require.Equal(t, each.reply+"\r\n", reply, each.script)
		require.Equal(t, each.isInline, isInline, each.script)
	}
}

func TestScriptRunsInlineAgainAfterManyBriefRuns(t *testing.T) {
	const script = "for i = 1, ARGV[1] do end"
	pool, c := new(command.ContextPool), catalogtest.NewContext()
	read(pool, c, script, "10000")
	_, isInline := read(pool, c, script, "1")
	require.False(t, isInline)
	for range 20 {
		_, isInline = read(pool, c, script, "1")
	}
	require.True(t, isInline)
}
