package local

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestDumpRestoreRoundTrip covers keys of several types, and the dump format of versions that supported only strings.
func TestDumpRestoreRoundTrip(t *testing.T) {
	t.Parallel()
	c := start(t, "--nodes", "1", "--backup", t.TempDir())
	older := `{"key":"a/b ?","value":"text","version":7,"etag":"\"7\""}
{"keyBase64":"AP8=","valueBase64":"/w==","version":1,"expires":"2100-01-01T00:00:30Z"}
{"key":"over","value":"","version":1,"expires":"2000-01-01T00:00:00Z"}
`
	out, code := c.exitCode(older, "restore", "-")
	require.Zero(t, code, out)
	require.Contains(t, out, "2 keys restored, 1 skipped as expired")

	var long []string
	for i := range 2500 {
		long = append(long, fmt.Sprintf(`{"value":"job %d"}`, i))
	}
	list := `{"type":"list","elements":[` + strings.Join(long, ",") + `]}`
	out, code = c.exitCode(list, "put", "jobs", "--json", "-")
	require.Zero(t, code, out)
	require.Contains(t, out, "PUT jobs = (list, 2,500 elements) -> ok")
	c.mustKvctl("redis", "HSET", "cart", "apple", "3")
	c.mustKvctl("redis", "ZADD", "board", "2.5", "ann", "-inf", "bob")
	require.Regexp(t, `^cart -> \{"key":"cart","type":"hash","length":1,.*"elements":\[\{"name":"apple","value":"3"\}\]\}\n$`,
		c.mustKvctl("get", "cart"))

	// Restored keys get new versions, and other lines may be the first and the last.
	versionFields := regexp.MustCompile(`,"version":\d+,"etag":"\\"\d+\\""`)
	dump := func() []string {
		unmarked := regexp.MustCompile(` +}\n`).ReplaceAllString(c.mustKvctl("dump"), "}\n")
		lines := strings.Split(versionFields.ReplaceAllString(unmarked, ""), "\n")
		slices.Sort(lines)
		return lines
	}
	before := dump()
	require.Equal(t, 1+5+2, len(before), "the list has three pages")
	file := filepath.Join(t.TempDir(), "all.json")
	require.NoError(t, os.WriteFile(file, []byte(c.mustKvctl("dump")), 0o600))
	c.mustKvctl("redis", "FLUSHALL")
	c.mustKvctl("restore", file)
	require.True(t, slices.Equal(before, dump()))
	var whole struct{ Elements []struct{ Value string } }
	require.NoError(t, json.Unmarshal([]byte(c.mustKvctl("get", "jobs", "--raw")), &whole))
	require.Len(t, whole.Elements, 2500)
	require.Equal(t, "job 2499", whole.Elements[2499].Value)

	for line, wantMessage := range map[string]string{
		`{"key":"k","version":1}`:   "line 1 is not a dump record: it has no value",
		"\n{\"page\":\"AQ\"}":       "line 2 indicates more pages",
		`{"page":"AQ"}`:             "line 1 indicates more pages",
		`{"key":"k","type":"tree"}`: "line 1, key k: type is",
		`{"key":"cart","type":"list","continued":true,"elements":[{"value":"a"}]}`: "the key holds a hash",
	} {
		out, code = c.exitCode(line, "restore", "-")
		require.Equal(t, 1, code, out)
		require.Contains(t, out, wantMessage)
	}

	// Individual keys can also be restored from the cluster's own backups.
	c.mustKvctl("redis", "DEL", "new")
	before = dump()
	c.mustKvctl("backup", "now", "--name", "good")
	c.mustKvctl("redis", "DEL", "jobs")
	c.mustKvctl("redis", "HSET", "cart", "apple", "4")
	c.mustKvctl("redis", "SET", "new", "1")
	require.Contains(t, c.mustKvctl("get", "cart", "--at", "good"), `{"name":"apple","value":"3"}`)
	out, code = c.exitCode("", "get", "new", "--at", "good")
	require.Equal(t, 1, code, out)
	changes := c.mustKvctl("restore-keys", "--prefix", "", "--at", "good", "--dry-run")
	require.Regexp(t, `^changed cart\ndeleted jobs\nsince .* UTC, 1 key deleted and 1 changed; dry run: nothing was restored\n$`, changes)
	require.Contains(t, c.mustKvctl("restore-keys", "--prefix", "", "--at", "latest"), "2 keys restored as of")
	require.Equal(t, "new -> 1\n", c.mustKvctl("get", "new"), "keys written after the dump are kept")
	c.mustKvctl("redis", "DEL", "new")
	require.True(t, slices.Equal(before, dump()))

	c.mustKvctl("put", "cart", "old", "--db", "3")
	c.mustKvctl("backup", "now", "--name", "later")
	c.mustKvctl("put", "cart", "new", "--db", "3")
	c.mustKvctl("restore-keys", "--prefix", "", "--at", "later", "--db", "3")
	require.Equal(t, "cart -> old\n", c.mustKvctl("get", "cart", "--db", "3"))
	c.stop()
}

func TestDumpIsRestoredWhollyOrRefused(t *testing.T) {
	t.Parallel()
	c := start(t, "--nodes", "1")
	ctx, client := t.Context(), c.redis(c.nodes[0].RESP)
	dumpOf := func(t *testing.T, commands ...string) string {
		require.NoError(t, client.FlushAll(ctx).Err())
		for _, command := range commands {
			c.mustKvctl(append([]string{"redis"}, strings.Fields(command)...)...)
		}
		defer client.FlushAll(ctx)
		return c.mustKvctl("dump")
	}
	restore := func(t *testing.T, dump string, flags ...string) {
		out, code := c.exitCode(dump, append([]string{"restore", "-"}, flags...)...)
		require.Zero(t, code, "%.300s", out)
	}

	t.Run("cut between lines", func(t *testing.T) {
		lines := slices.Collect(strings.Lines(dumpOf(t, "MSET a 1 b 2 c 3")))
		require.Len(t, lines, 3)
		out, code := c.exitCode(lines[0]+lines[1], "restore", "-")
		require.Equal(t, 1, code, out)
		require.Contains(t, out, "--partial")
		require.Zero(t, client.DBSize(ctx).Val())
		restore(t, lines[0]+lines[1], "--partial")
		require.EqualValues(t, 2, client.DBSize(ctx).Val())
	})
	t.Run("some lines of a queue", func(t *testing.T) {
		dump := dumpOf(t, "RPUSH jobs"+strings.Repeat(" e", 2500), "MSET cart:1 a cart:2 b jobs:done c")
		require.NoError(t, client.RPush(ctx, "jobs", "live").Err())
		lines := regexp.MustCompile(`.*"jobs".*`).FindAllString(dump, -1)
		require.Len(t, lines, 3)
		for _, line := range lines {
			for _, file := range []string{line, regexp.MustCompile(`,"length":\d+`).ReplaceAllString(line, "")} { // 0.4.0 wrote no lengths
				out, code := c.exitCode(file, "restore", "-", "--partial")
				require.Equal(t, 1, code, out)
				require.Contains(t, out, "--key")
			}
		}
		out, code := c.exitCode(dump, "restore", "-", "--key", "jobs", "--key", "cart")
		require.Equal(t, 1, code, out)
		require.Contains(t, out, `--key "cart": the file has no such key`)
		require.EqualValues(t, 1, client.LLen(ctx, "jobs").Val())

		restore(t, dump, "--key", "jobs", "--prefix", "cart:")
		require.EqualValues(t, 2500, client.LLen(ctx, "jobs").Val())
		require.ElementsMatch(t, []string{"jobs", "cart:1", "cart:2"}, client.Keys(ctx, "*").Val())
	})
	t.Run("one database", func(t *testing.T) {
		shell := func(input string) string {
			out, _ := c.exitCode(input, "shell")
			return out
		}
		shell("FLUSHALL\nSET k zero\nSELECT 3\nSET k three\nXADD s 1-1 f v\nRPUSH l" + strings.Repeat(" e", 1500))
		dump, file := c.mustKvctl("dump", "--db", "3"), filepath.Join(t.TempDir(), "3.json")
		require.NoError(t, os.WriteFile(file, []byte(dump), 0o600))
		require.Contains(t, shell("SELECT 3\nFLUSHDB\nSELECT 4\nrestore "+file), "pass --db 4 or --db 3")
		restore(t, dump)
		require.Equal(t, "zero", client.Get(ctx, "k").Val())
		require.Equal(t, "OK\n(integer) 3\n(integer) 1500\n", shell("SELECT 3\nDBSIZE\nLLEN l"))
		restore(t, dump, "--db", "0")
		require.Equal(t, "three", client.Get(ctx, "k").Val())
		restore(t, `{"key":"k","value":"up to 0.5.0","version":1}`, "--db", "3")
		require.Equal(t, "up to 0.5.0", c.mustKvctl("get", "k", "--db", "3", "--raw"))
	})
	t.Run("long key names", func(t *testing.T) {
		long := strings.Repeat("k", 70_000)
		restore(t, dumpOf(t, "SET s"+long+" v", "RPUSH l"+long+strings.Repeat(" e", 1500), "EXPIRE l"+long+" 5000", "XADD x"+long+" 1-1 f v"))
		require.Equal(t, "v", client.Get(ctx, "s"+long).Val())
		require.EqualValues(t, 1500, client.LLen(ctx, "l"+long).Val())
		require.Positive(t, client.TTL(ctx, "l"+long).Val())
		require.EqualValues(t, 1, client.XLen(ctx, "x"+long).Val())
	})
	t.Run("active times of consumers", func(t *testing.T) {
		dump := dumpOf(t, "XADD s 1-1 f v", "XGROUP CREATE s g 0", "XGROUP CREATECONSUMER s g never",
			"XREADGROUP GROUP g reader STREAMS s >", "XREADGROUP GROUP g reader STREAMS s >")
		restore(t, dump)
		require.Negative(t, client.XInfoConsumers(ctx, "s", "g").Val()[0].Inactive)
		consumers := regexp.MustCompile(`"consumers":.*?\]`)
		require.Equal(t, consumers.FindString(dump), consumers.FindString(c.mustKvctl("dump")))
	})
}
