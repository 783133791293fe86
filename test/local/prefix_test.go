package local

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUsageAndDeletionByPrefix(t *testing.T) {
	c := start(t, "--nodes", "1", "--replication-factor", "1", "--partitions", "4")
	conn := dialRESP(t, c.addresses()[0])
	const carts = 3000
	commands := [][]string{{"CLIENT", "NO-ORDER", "ON"}}
	for i := range carts {
		commands = append(commands, []string{"SET", fmt.Sprint("cart:", i), "v"})
	}
	for _, key := range []string{"c*:1", `c\:1`, "[c]art:1", "cart", "\x1b[2J:1"} {
		commands = append(commands, []string{"SET", key, "v"})
	}
	conn.do(append(commands, []string{"SELECT", "2"}, []string{"HSET", "cart:1", "f", "v"}, []string{"SET", "job:1", "v"})...)

	out := c.mustKvctl("usage")
	require.Regexp(t, `(?s)Database 0: 3,005 keys.*\ncart: +3,000 .*Database 2: 2 keys`, out)
	require.Contains(t, out, `"\x1b[2J:"`)
	require.Regexp(t, `\(other\) +5 `, c.mustKvctl("usage", "--top", "1", "--db", "0"))
	var report struct{ Databases []struct{ Keys int } }
	require.NoError(t, json.Unmarshal([]byte(c.mustKvctl("usage", "--db", "2", "--prefix", "job", "-o", "json")), &report))
	require.Equal(t, 1, report.Databases[0].Keys)

	for _, prefix := range []string{"c*", `c\`, "[c]"} {
		require.Contains(t, c.mustKvctl("del", "--prefix", prefix), "deleted 1 key with", prefix)
	}
	out = c.mustKvctl("del", "--prefix", "cart:", "--dry-run")
	require.Equal(t, carts+1, strings.Count(out, "\n"))
	require.Contains(t, out, "would delete 3,000 keys")
	require.Contains(t, c.mustKvctl("del", "--prefix", "cart:"), "deleted 3,000 keys")
	require.Contains(t, c.mustKvctl("del", "--prefix", "cart:", "--db", "2"), "deleted 1 key with")
	require.Equal(t, "job:1\n", c.mustKvctl("keys", "--db", "2"))
	require.ElementsMatch(t, []string{"cart", `"\x1b[2J:1"`}, strings.Fields(c.mustKvctl("keys")))

	conn.do([]string{"ACL", "SETUSER", "lister", "on", ">secret", "~*", "+scan"})
	password := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(password, []byte("secret"), 0o600))
	require.Equal(t, "cart\n", c.mustKvctl("keys", "car*", "--user", "lister", "--password-file", password), "it needs no SELECT")
}
