package scripts_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

// miscompiled returns 60 in the legacy dialect and 0 in standard Lua.
const miscompiled = "local ttl = 60 ttl = redis.call('get', 'absent') and 1 return redis.call('incrby', 'n', ttl or 0) * 0 + (ttl or 0)"

// replica applies commands in their logged form.
type replica struct {
	t *testing.T
	c *command.Context
}

func (r replica) apply(args [][]byte) string {
	var reply command.Reply
	require.NoError(r.t, catalog.Commands.Apply(r.c, args, &reply))
	return strings.TrimSpace(strings.ReplaceAll(string(reply.Buf), "\r\n", " "))
}

// send translates a client command as a node would at the given batch format, checks that the entry requires that
// format, and applies it.
func (r replica) send(format int, line ...string) string {
	args := entryOf(format, line...)
	require.Equal(r.t, format, catalog.Commands.Executable(args).NeededFormat(args), line)
	return r.apply(args)
}

func toArgs(line ...string) [][]byte {
	args := make([][]byte, len(line))
	for i, word := range line {
		args[i] = []byte(word)
	}
	return args
}

func entryOf(format int, line ...string) [][]byte {
	args := toArgs(line...)
	switch line[0] {
	case "function":
		return append(toArgs("ringkv.library"), scripts.LibraryChange(args, format)...)
	case "script":
		_, args = scripts.Load(catalog.Commands.Executable(args), args, format)
	default:
		_, args = scripts.Command(catalog.Commands.Lookup(args[0]), args, &scripts.Caller{Format: format})
	}
	return args
}

func TestOldEntriesReplayAsTheyRan(t *testing.T) {
	r := replica{t, catalogtest.NewContext()}
	require.Equal(t, ":0", r.send(5, "eval", miscompiled, "0"), "this call also fills the program cache")
	require.Equal(t, ":60", r.apply(toArgs("ringkv.run", "eval", "", "", "", miscompiled, "0")))
	require.Equal(t, ":60", r.apply(toArgs("eval", miscompiled, "0")))
	require.Equal(t, "$3 120", catalogtest.Run(t, r.c, "GET", "n"))
	for _, script := range []string{"return coroutine", "return os", "local goto", "return cjson.decode_array_with_array_mt()"} {
		require.Regexp(t, "^-ERR", r.apply(toArgs("ringkv.run", "eval", "", "", "", script, "0")), script)
	}
	require.Equal(t, ":42", r.apply(toArgs("ringkv.run", "eval", "", "", "", "return #{[42] = 1}", "0")))
}

func TestTheCallSelectsTheDialectOfStoredCode(t *testing.T) {
	digest := string(scripts.Digest([]byte(miscompiled)))
	for _, storedIn := range []int{4, 5} {
		r := replica{t, catalogtest.NewContext()}
		require.Equal(t, "$40 "+digest, r.send(storedIn, "script", "load", miscompiled))
		library := "#!lua name=l\nredis.register_function('f', function() " + miscompiled + " end)"
		require.Contains(t, r.send(storedIn, "function", "load", library), "$1 l")
		for format, want := range map[int]string{4: ":60", 5: ":0"} {
			require.Equal(t, want, r.send(format, "evalsha", digest, "0"))
			require.Equal(t, want, r.send(format, "fcall", "f", "0"))
			require.Equal(t, want, r.send(format, "eval", miscompiled, "0"))

			var transaction command.Transaction
			run := entryOf(format, "evalsha", digest, "0")
			transaction.Add(catalog.Commands.Lookup(run[0]), run, 2)
			spec, args := transaction.Command(nil)
			require.Equal(t, format, spec.NeededFormat(args), "a transaction needs the format of its scripts")
		}
	}
}

func TestLoadCompilesInCallDialect(t *testing.T) {
	r := replica{t, catalogtest.NewContext()}
	const library = "#!lua name=l\nlocal goto = 7 redis.register_function('f', function() return goto end)"
	require.Regexp(t, "^-ERR Error compiling", r.send(4, "script", "load", "local goto"))
	require.Regexp(t, "^-ERR Error compiling", r.send(4, "function", "load", library))
	require.Regexp(t, `^\$40 `, r.send(5, "script", "load", "local goto"))
	require.Regexp(t, `^\*`, r.send(5, "function", "load", library))
	require.Equal(t, ":7", r.send(4, "fcall", "f", "0"), "the caller has not learned of the new format yet")
}

func TestLegacyOnlyFunctionRemainsCallable(t *testing.T) {
	r := replica{t, catalogtest.NewContext()}
	r.send(4, "function", "load", "#!lua name=l\nlocal t, name = {}, 'old' name = t.x and 'x'\n"+
		"redis.register_function(name or 'new', function() return 1 end)")
	require.Equal(t, ":1", r.send(5, "fcall", "old", "0"))
}

func TestServerCommandsNeverRunInALogEntry(t *testing.T) {
	r := replica{t, catalogtest.NewContext()}
	const script = "redis.call('incr', 'n') return type(redis.pcall('info'))"
	require.Equal(t, "-"+command.ErrNeedsServer, r.send(5, "eval", script, "0"))
	require.Equal(t, ":0", catalogtest.Run(t, r.c, "EXISTS", "n"))
	require.Equal(t, "$5 table", r.send(4, "eval", script, "0"), "in an old entry, the script gets an error and continues")
	require.Contains(t, r.send(4, "eval", "return redis.call('move', 'n', 1)", "0"), "is about the server")
	require.Equal(t, "$1 1", catalogtest.Run(t, r.c, "GET", "n"))
}

func TestScriptCannotCallCommandsOfNewerFormat(t *testing.T) {
	ok := func(_ *command.Context, _ [][]byte, r *command.Reply) { r.OK() }
	table := command.NewTable([]*command.Spec{
		{Name: "newer", Arity: 1, Format: 5, Scope: command.Key, Group: "string", Run: ok},
		{Name: "older", Arity: -1, Scope: command.Key, Group: "string", Run: ok, OptionFormat: func(a [][]byte) int { return 3 + len(a) }},
	})
	call := func(format int, arguments string) string {
		c, args := catalogtest.NewContext(), entryOf(format, "eval", "return redis.pcall("+arguments+")", "0")
		c.Table = table
		var reply command.Reply
		catalog.Commands.Executable(args).Run(c, args, &reply)
		return strings.TrimSpace(string(reply.Buf))
	}
	require.Equal(t, "+OK", call(4, "'older'"))
	require.Equal(t, "-ERR Unknown Redis command called from script", call(4, "'newer'"))
	require.Equal(t, "-ERR syntax error", call(4, "'older', 'option'"))
	require.Equal(t, "+OK", call(5, "'newer'"))
	require.Equal(t, "+OK", call(5, "'older', 'option'"))
}

func TestOldEntriesKeepLegacyErrorText(t *testing.T) {
	r := replica{t, catalogtest.NewContext()}
	r.c.Partitions = 2
	const script = "return redis.pcall('flushall')"
	require.Equal(t, "-ERR Script attempted to access all keys, and its partition has only some of them: "+
		"use a database that is whole, as SELECT 1 does", r.send(4, "eval", script, "0"))
	require.Contains(t, r.send(5, "eval", script, "0"), "use a single-partition database (SELECT 1)")

	reserved := string(ring.Whole.AppendStoredKey(nil, 1, []byte("k")))
	const get = "return redis.pcall('get', ARGV[1])"
	require.Equal(t, "-ERR a key cannot begin with these bytes: ringkv marks keys of whole databases with them",
		r.send(5, "eval", get, "0", reserved))
	require.Equal(t, "-ERR this key prefix is reserved for internal use", r.send(6, "eval", get, "0", reserved))
}

func TestScriptTraversesATableKeyedByTimestamps(t *testing.T) {
	for use, want := range map[string]string{
		"for k in pairs(t) do return k end": ":1700000000",
		"return table.maxn(t)":              ":1700000000",
		"return #cmsgpack.pack(t)":          ":7",
		"t.a = 2 return #cjson.encode(t)":   ":22",
	} {
		script := "local t = {[1700000000] = 1} " + use
		require.Contains(t, evalInFormat(catalogtest.NewContext(), formats.ScriptCosts, "", script), want, use)
		require.Contains(t, evalInFormat(catalogtest.NewContext(), formats.ScriptCosts-1, "", script), "Script stopped after", use)
	}
}

func TestScriptKeepsManyTablesKeyedByIDs(t *testing.T) {
	const script = `local orders, sum = {}, 0
		for user = 1, 1000 do orders[user] = {[999999 - user] = 2, [user * 100] = 1} end
		for _, items in ipairs(orders) do for _, n in pairs(items) do sum = sum + n end end
		return sum .. ' ' .. next(orders[7])`
	require.Contains(t, evalInFormat(catalogtest.NewContext(), formats.ScriptCosts, "", script), "3000 700")
	require.Contains(t, evalInFormat(catalogtest.NewContext(), formats.ScriptCosts-1, "", script), "Script stopped")
}
