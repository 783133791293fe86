package scripts_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/types/scripts"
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
