package command_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestResolveRejectsInternalCommands(t *testing.T) {
	c := catalogtest.NewContext()
	require.Equal(t, "-ERR unknown command 'RINGKV.EXPIRE', with args beginning with: 'k'", catalogtest.Run(t, c, "RINGKV.EXPIRE", "k"))

	catalogtest.Run(t, c, "SET", "k", "v", "PX", "10")
	catalogtest.Run(t, c, "SET", "j", "v")
	c.Now += 11
	var r command.Reply
	require.NoError(t, catalog.Commands.Apply(c, [][]byte{[]byte("RINGKV.EXPIRE"), []byte("k"), []byte("j"), []byte("x")}, &r))
	require.Equal(t, ":1\r\n", string(r.Buf))
	require.Equal(t, 1, c.Store.Len())
}

func TestUnknownCommandErrorMatchesRedis(t *testing.T) {
	catalogtest.Script(t,
		"FOO", "-ERR unknown command 'FOO', with args beginning with:",
		"foo a\\nb c", "-ERR unknown command 'foo', with args beginning with: 'a b' 'c'",
		"CLIENT FOO", "-ERR unknown subcommand 'FOO'. Try CLIENT HELP.",
		"CLIENT", "-ERR wrong number of arguments for 'client' command",
		"CLIENT SETNAME", "-ERR wrong number of arguments for 'client|setname' command",
		"GET", "-ERR wrong number of arguments for 'get' command",
	)
}

func TestApplyRejectsInapplicableCommands(t *testing.T) {
	c := &command.Context{Store: store.New(1)}
	var r command.Reply
	require.ErrorIs(t, catalog.Commands.Apply(c, [][]byte{[]byte("GET"), []byte("k")}, &r), command.ErrNotApplicable)
	require.ErrorIs(t, catalog.Commands.Apply(c, [][]byte{[]byte("NEWER"), []byte("k")}, &r), command.ErrNotApplicable)
	require.ErrorIs(t, catalog.Commands.Apply(c, [][]byte{[]byte("SET"), []byte("k")}, &r), command.ErrNotApplicable)
	require.ErrorIs(t, catalog.Commands.Apply(c, [][]byte{[]byte("PING")}, &r), command.ErrNotApplicable)
	require.Empty(t, r.Buf)
}

func TestNoOpWritesAreNotCounted(t *testing.T) {
	c := catalogtest.NewContext()
	commands := uint64(0)
	for _, try := range []struct {
		line    string
		changes uint64
	}{
		{"SET k 1", 1}, {"SETNX k 2", 0}, {"SETBIT b 0 0", 1}, {"SETBIT b 0 0", 0}, {"SETBIT b 0 1", 1}, {"SETBIT b 90 0", 1},
		{"BITFIELD b SET i5 0 0", 1},
		{"BITFIELD b SET i5 0 0", 0}, {"DEL none", 0}, {"RPUSH l a b c", 1}, {"LMOVE l m LEFT LEFT", 1}, {"LPOP none", 0},
		{"EVAL redis.call('get','k') 0", 0},
		{"EVAL redis.call('incr','k')redis.call('get','k')redis.call('del','k') 0", 2},
	} {
		line := catalogtest.Args(try.line)
		var r command.Reply
		require.NoError(t, catalog.Commands.Apply(c, line, &r), try.line)
		require.Equal(t, try.changes, c.Store.Commands()-commands, "%s: %s", try.line, r.Buf)
		commands = c.Store.Commands()
	}
}

func TestGlobMatchesAsRedisDoes(t *testing.T) {
	for _, c := range []struct {
		pattern, s string
		want       bool
	}{
		{"*", "abc", true}, {"a*c", "abbc", true}, {"a*c", "abb", false}, {"a?c", "abc", true},
		{"a?c", "ac", false}, {"[ab]c", "bc", true}, {"[^ab]c", "bc", false}, {"[^ab]c", "cc", true},
		{"[a-c]x", "bx", true}, {"[c-a]x", "bx", true}, {`\*`, "*", true}, {`\*`, "a", false},
		{"[abc", "a", true}, {"[", "[", false}, {"[^", "z", true}, {`[\]]`, "]", true},
		{"", "", true}, {"*", "", false}, {"a", "", false}, {"", "a", false}, {"a**", "a", true},
		{`\`, `\`, true}, {"***a*b", "xxaxxb", true},
		{strings.Repeat("a*", 40) + "b", strings.Repeat("a", 60), false},
	} {
		require.Equal(t, c.want, command.GlobMatch([]byte(c.pattern), []byte(c.s)), "%q %q", c.pattern, c.s)
	}
}

func TestSubcommandsAreExecutedForOtherNodes(t *testing.T) {
	require.Equal(t, "object|encoding", catalog.Commands.Executable(catalogtest.Args("OBJECT ENCODING k")).FullName)
	require.Nil(t, catalog.Commands.Executable(catalogtest.Args("OBJECT NOPE k")))
	require.Nil(t, catalog.Commands.Executable(catalogtest.Args("OBJECT HELP")))
	require.Nil(t, catalog.Commands.Executable(catalogtest.Args("OBJECT")))
}
