package scripts_test

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

// evalInFormat runs a script with the given batch format and user permissions.
func evalInFormat(c *command.Context, format int, rules, text string) string {
	args := [][]byte{[]byte("eval"), []byte(text), []byte("0")}
	spec, args := scripts.Command(catalog.Commands.Lookup(args[0]), args, &scripts.Caller{Format: format, Permissions: []byte(rules)})
	r := command.Reply{Proto: 2}
	c.Table = catalog.Commands
	c.Execute(spec, args, &r)
	return strings.TrimSpace(string(r.Buf))
}

func TestIFEQNeedsReadPermissionExceptInOldLogEntries(t *testing.T) {
	c := catalogtest.NewContext()
	catalogtest.Run(t, c, "SET", "k", "secret")
	const guess = "return redis.call('set', 'k', 'secret', 'IFEQ', 'secret')"
	require.Contains(t, evalInFormat(c, 5, "u\n%W~k +@all", guess), "No permissions to access a key")
	require.Equal(t, "+OK", evalInFormat(c, 5, "u\n~k +@all", guess))
	require.Equal(t, "+OK", evalInFormat(c, 4, "u\n%W~k +@all", guess))
}

func TestSmallCollectionsAreScannedInOneCallExceptInOldLogEntries(t *testing.T) {
	for add, scan := range map[string]string{"HSET": "HSCAN", "SADD": "SSCAN", "ZADD": "ZSCAN"} {
		c := catalogtest.NewContext()
		fill := func(n int) {
			for i := range n {
				catalogtest.Run(t, c, add, "k", strconv.Itoa(i), "a-rather-long-element-"+strconv.Itoa(i))
			}
		}
		cursor := func() string { return strings.Fields(catalogtest.Run(t, c, scan, "k", "0", "COUNT", "5"))[2] }
		script := "return redis.call('" + scan + "', 'k', 0)[1] == '0' and 1 or 0"
		fill(60)
		require.Equal(t, "0", cursor(), scan)
		require.Equal(t, ":1", evalInFormat(c, 5, "", script), scan)
		require.Equal(t, ":0", evalInFormat(c, 4, "", script), scan)
		fill(600)
		require.NotEqual(t, "0", cursor(), scan)
	}
}

func TestNewerConditionsNeedNoReadPermissionInOldLogEntries(t *testing.T) {
	const writeOnly, denied = "u\n%W~k +@all", "No permissions to access a key"
	c := catalogtest.NewContext()
	for _, condition := range []string{"IFNE", "IFDEQ", "IFDNE"} {
		script := "return redis.pcall('set', 'k', 'v', '" + condition + "', 'x')"
		require.Equal(t, "-ERR syntax error", evalInFormat(c, 4, writeOnly, script))
		require.Equal(t, "-ERR syntax error", evalInFormat(c, 5, writeOnly, script))
		require.Contains(t, evalInFormat(c, 6, writeOnly, script), denied)
	}
	for format := 4; format <= 6; format++ {
		require.Contains(t, evalInFormat(c, format, writeOnly, "return redis.pcall('set', 'k', 'v', 'get')"), denied)
	}
}

func TestInvalidClaimOptionKeepsItsKeysInOldLogEntries(t *testing.T) {
	const script = "return redis.pcall('xread', 'claim', 'streams', 'other', 0)"
	require.Contains(t, evalInFormat(catalogtest.NewContext(), 5, "u\n~k +@all", script), "No permissions to access a key")
}

// A script can store the error that it gets for a command, so even a command that scripts may not call needs a Format. The file lists
// the commands of the release that introduced format 5, and must not change.
func TestFormat5ScriptsKnowOnlyTheCommandsOfTheirRelease(t *testing.T) {
	released, err := os.ReadFile("testdata/commands-format5.txt")
	require.NoError(t, err)
	c, names := catalogtest.NewContext(), strings.Fields(string(released))
	for id := range catalog.Commands.NumSpecs() {
		name := catalog.Commands.ByID(id).FullName
		reply := evalInFormat(c, 5, "", "return redis.pcall('"+strings.ReplaceAll(name, "|", "', '")+"')")
		require.Equal(t, slices.Contains(names, name), !strings.Contains(reply, "Unknown Redis command"), "%s: %s", name, reply)
	}
}
