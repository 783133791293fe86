package scripts_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

// libraryWith returns a library with top-level code, and with a function of the same name.
func libraryWith(name, topLevel string) string {
	return fmt.Sprintf("#!lua name=%[1]s\n%[2]s\nredis.register_function('%[1]s', function() return 7 end)", name, topLevel)
}

// ask runs a query about scripts or functions.
func ask(r replica, words ...string) string {
	call := command.NewCall(catalog.Commands.Lookup([]byte("ringkv.scripts")), append(toArgs("ringkv.scripts"), toArgs(words...)...), 2)
	call.Run(r.c)
	return string(call.Out.Buf)
}

func TestTopLevelCodeOfALibraryIsLimitedByWhatItHolds(t *testing.T) {
	for _, topLevel := range []string{
		"local s = ('x'):rep(2e7)",
		"local t, s = {}, ('x'):rep(1e6) for i = 1, 20 do t[s .. i] = 1 t[s .. i] = nil end",
		"local t, s = {}, ('x'):rep(1e6) for i = 1, 20 do t[i] = s .. i end",
	} {
		r, code := replica{t, catalogtest.NewContext()}, libraryWith("l", topLevel)
		require.Contains(t, r.send(formats.ScriptCosts, "function", "load", code), "needs more than 16 MiB", topLevel)
		require.Equal(t, "-ERR Function not found", r.send(formats.ScriptCosts, "fcall", "l", "0"))

		require.Regexp(t, `^\*`, r.send(formats.ScriptCosts-1, "function", "load", code), "an old entry replays as it ran")
		require.Regexp(t, `^\*`, r.send(formats.ScriptCosts, "function", "load", libraryWith("other", "")))
		require.Equal(t, ":7", r.send(formats.ScriptCosts, "fcall", "l", "0"), "a stored library still opens")
	}
}

func TestLibraryKeepsTablesKeyedByIDs(t *testing.T) {
	r := replica{t, catalogtest.NewContext()}
	code := libraryWith("l", "local prices = {} for i = 1, 50 do prices[i] = {} prices[i][999999] = i end")
	require.Contains(t, r.send(formats.ScriptCosts-1, "function", "load", code), "FUNCTION LOAD timeout")
	require.Regexp(t, `^\*`, r.send(formats.ScriptCosts, "function", "load", code))
	require.Equal(t, ":7", r.send(formats.ScriptCosts, "fcall", "l", "0"))
	require.Contains(t, ask(r, "function", "list"), "flags")
}

func TestRestoredLibrariesShareOneStepLimit(t *testing.T) {
	const spin = "for i = 1, 6e6 do end"
	r := replica{t, catalogtest.NewContext()}
	dump := string(rdb.AppendLibraries(nil, [][]byte{[]byte(libraryWith("a", spin)), []byte(libraryWith("b", spin))}))
	require.Contains(t, r.send(formats.ScriptCosts, "function", "restore", dump), "use FUNCTION LOAD for each")
	require.Equal(t, "-ERR Function not found", r.send(formats.ScriptCosts, "fcall", "a", "0"))
	require.Regexp(t, `^\*`, r.send(formats.ScriptCosts-1, "function", "restore", dump))
	require.Equal(t, ":7", r.send(formats.ScriptCosts, "fcall", "b", "0"))
}
