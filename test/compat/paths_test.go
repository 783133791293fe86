package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

const (
	expireField  = "HPEXPIREAT wide 5000000000000 FIELDS 1 7"
	persistField = "HPERSIST wide FIELDS 1 7"
	onlyInBackup = "Not included: users (app) and settings (notify-keyspace-events)."
)

// fillCluster writes keys of every type, keys in every database and multi-page values, and adds a function library, a
// user and a setting.
func fillCluster(t *testing.T, c *dedicatedCluster) {
	t.Helper()
	fillSource(t, redis70, &realServer{Client: c.Client}, "a")
	const large = `for i = 1, 2500 do redis.call('XADD', KEYS[1], i .. '-1', 'f', i) redis.call('RPUSH', KEYS[2], i) end
		for i = 1, 15 do redis.call('HSET', KEYS[3], i, string.rep('x', 100000)) end return 1`
	require.NoError(t, c.Eval(t.Context(), large, []string{"events", "jobs", "wide"}).Err())
	require.NoError(t, c.MSet(t.Context(), "", "empty name", "\xff\x00", "\xfe", "title", "\u009b2J\u202e", "empty", "").Err())
	lines := []string{
		"XGROUP CREATE events g 0", "XREADGROUP GROUP g a COUNT 1200 STREAMS events >", "XREADGROUP GROUP g \xff COUNT 5 STREAMS events >",
		"XGROUP CREATECONSUMER events g idle", "XCLAIM events g a 0 1203-1 RETRYCOUNT 7", "XTRIM events MINID 100", "XDEL events 2500-1",
		"EXPIRE events 5000", "EXPIRE jobs 5000", expireField,
		"ACL SETUSER app on >secret ~* +@read", "CONFIG SET notify-keyspace-events Ex",
	}
	for db := range 16 {
		lines = append(lines, fmt.Sprint("SELECT ", db), fmt.Sprint("SET number ", db))
	}
	sendLines(t, c.Client, lines...)
}

// contentsOf is like dataOf, but includes the counters and consumers of the stream "events".
func contentsOf(t *testing.T, address string) map[string]string {
	t.Helper()
	data, client := dataOf(t, address), redis.NewClient(&redis.Options{Addr: address, Protocol: 2, ReadTimeout: waitTimeout})
	defer client.Close()
	info, err := client.Do(t.Context(), "XINFO", "STREAM", "events").Slice()
	require.NoError(t, err)
	for i := 0; i < len(info); i += 2 {
		if name := info[i].(string); name == "last-generated-id" || name == "max-deleted-entry-id" || name == "entries-added" {
			data[name] = fmt.Sprint(info[i+1])
		}
	}
	data["groups"] = fmt.Sprint(client.Do(t.Context(), "XINFO", "GROUPS", "events").Val().([]any)[0].([]any)[:10]) // up to entries-read
	return data
}

// awaitArchived waits until the archived log of a cluster that fillCluster has filled reaches the given time.
func (c *dedicatedCluster) awaitArchived(t *testing.T, at time.Time) {
	t.Helper()
	require.EventuallyWithT(t, func(attempt *assert.CollectT) {
		out, err := c.kvctlCommand(t, "get", "number", "--at", at.UTC().Format(time.RFC3339Nano)).CombinedOutput()
		assert.NoError(attempt, err, "%s", out)
	}, waitTimeout, 200*time.Millisecond)
}

func (c *dedicatedCluster) dumpTo(t *testing.T, args ...string) (file, contents, warnings string) {
	t.Helper()
	var stderr strings.Builder
	cmd := c.kvctlCommand(t, append([]string{"dump"}, args...)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(t, err, stderr.String())
	return writeDump(t, string(out)), string(out), stderr.String()
}

func writeDump(t *testing.T, contents string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "dump.json")
	require.NoError(t, os.WriteFile(file, []byte(contents), 0o600))
	return file
}

// TestEveryExportPathPreservesAllData sends one cluster's data through every export and import path.
func TestEveryExportPathPreservesAllData(t *testing.T) {
	t.Parallel()
	location := cluster.BackupLocation{URL: "file://" + t.TempDir()}
	source, other := startDedicatedCluster(t, func(o *localcluster.Options) {
		o.Backups = &localcluster.Backups{Backups: cluster.Backups{Location: location, LogSeconds: 1}}
	}), startDedicatedCluster(t)
	source.kvctl(t, "backup", "now", "--name", "empty")
	fillCluster(t, source)
	want, filled := contentsOf(t, source.address), time.Now()
	source.kvctl(t, "backup", "now", "--name", "full")
	at := filled.UTC().Format(time.RFC3339Nano)
	source.awaitArchived(t, filled)

	restored := func(restore cluster.RestoreRequest) func(*testing.T) string {
		return func(t *testing.T) string {
			restore.Location = location
			c := startDedicatedCluster(t, func(o *localcluster.Options) { o.Restore = &localcluster.Restore{RestoreRequest: restore} })
			require.Eventually(t, func() bool { return c.Ping(t.Context()).Err() == nil }, waitTimeout, 10*time.Millisecond)
			require.Equal(t, source.ACLList(t.Context()).Val(), c.ACLList(t.Context()).Val())
			require.Equal(t, source.ConfigGet(t.Context(), "notify-*").Val(), c.ConfigGet(t.Context(), "notify-*").Val())
			return c.address
		}
	}
	exported := func(t *testing.T, kind serverKind, flags ...string) *realServer {
		dir := t.TempDir()
		require.Contains(t, source.kvctl(t, append([]string{"export", filepath.Join(dir, "dump.rdb")}, flags...)...), onlyInBackup)
		return kind.startIn(t, dir)
	}
	imported := func(t *testing.T, args ...string) string {
		other.wipe(t)
		other.kvctl(t, append([]string{"import"}, args...)...)
		return other.address
	}
	// A path's send function returns the address of the destination server.
	type path struct {
		name string
		send func(t *testing.T) string
	}
	compare := func(t *testing.T, want map[string]string, paths ...path) {
		for _, p := range paths {
			t.Run(p.name, func(t *testing.T) { require.Equal(t, want, contentsOf(t, p.send(t))) })
		}
	}
	compare(t, want,
		path{"backup", restored(cluster.RestoreRequest{Backup: "full"})},
		path{"point in time", restored(cluster.RestoreRequest{At: cluster.MillisOf(filled)})},
		path{"restore-keys", func(t *testing.T) string {
			sendLines(t, source.Client, "XACK events g 500-1")
			require.Contains(t, source.kvctl(t, "restore-keys", "--prefix", "", "--at", at), "0 had been deleted, 1 changed")
			source.wipe(t)
			source.kvctl(t, "restore-keys", "--prefix", "", "--at", "full")
			return source.address
		}},
		path{"dump", func(t *testing.T) string {
			file, contents, warnings := source.dumpTo(t)
			require.Contains(t, warnings, onlyInBackup)
			require.Contains(t, contents, `"\u009b2J\u202e"`)
			require.Contains(t, other.kvctl(t, "restore", file), "and 1 function library restored")
			return other.address
		}},
		path{"export --valkey", func(t *testing.T) string { return exported(t, valkey91, "--valkey").address }},
	)
	eachServer(t, func(t *testing.T, kind serverKind) {
		if kind != redis88 { // the others cannot load its encoding of expiring fields
			sendLines(t, source.Client, persistField)
			defer sendLines(t, source.Client, expireField)
		}
		s := exported(t, kind)
		compare(t, contentsOf(t, source.address),
			path{"export", func(*testing.T) string { return s.address }},
			path{"--rdb", func(t *testing.T) string {
				dir := t.TempDir()
				cli := &redisCLI{path: redisTool(t, "redis-cli"), addresses: []string{source.address}}
				cli.must(t, "--rdb", filepath.Join(dir, "dump.rdb"))
				return kind.startIn(t, dir).address
			}},
			path{"RDB", func(t *testing.T) string {
				sendLines(t, s.Client, "SAVE")
				return imported(t, filepath.Join(s.dir, "dump.rdb"))
			}},
			path{"AOF", func(t *testing.T) string {
				sendLines(t, s.Client, "CONFIG SET appendonly yes")
				awaitInfo(t, s, "aof_rewrite_in_progress:0")
				return imported(t, filepath.Join(s.dir, "appendonlydir"))
			}},
			path{"scan", func(t *testing.T) string { return imported(t, s.url(), "--scan") }},
			path{"follow", func(t *testing.T) string { return imported(t, s.url(), "--cutover", "--hold", "1h") }},
		)
	})
}

func TestDumpAndRestoreReportFailures(t *testing.T) {
	c := startDedicatedCluster(t)
	sendLines(t, c.Client, "SET s 1 EX 5000", "HSET h f v", "EXPIRE h 5000", "RPUSH l a", "SELECT 2", "SADD set a", "ZADD z 1 a")
	want := dataOf(t, c.address)
	file, contents, warnings := c.dumpTo(t)
	require.Empty(t, warnings)
	oneDatabase, lines, _ := c.dumpTo(t, "--db", "2")
	require.Contains(t, lines, `"db":2`)
	c.wipe(t)

	require.Contains(t, c.kvctlFails(t, "restore", writeDump(t, contents+`{"key":"x"}`)), "line 6 is not a dump record")
	require.Contains(t, c.kvctlFails(t, "restore", writeDump(t, "")), "the file is empty")
	require.Contains(t, c.kvctlFails(t, "restore", file, "--db", "1"), "without --db")
	require.Empty(t, dataOf(t, c.address))
	c.kvctl(t, "restore", oneDatabase, "--db", "5")
	require.Equal(t, map[string]string{"5 set": want["2 set"], "5 z": want["2 z"]}, dataOf(t, c.address))
	c.kvctl(t, "restore", writeDump(t, `{"key":"old","type":"stream","elements":[{"name":"5-1","fields":[{"name":"f","value":"v"}]}]}`))
	require.EqualValues(t, 1, c.XLen(t.Context(), "old").Val(), "earlier versions dumped streams without their state")
	c.wipe(t)

	sendLines(t, c.Client, "ACL SETUSER writer on >secret ~* +set +del +expire +hset +rpush +sadd +zadd",
		"ACL SETUSER reader on >secret ~* +scan +get +hgetall +lrange +smembers +zrange +xrange")
	t.Setenv("RINGKV_PASSWORD", "secret")
	c.kvctl(t, "restore", file, "--user", "writer")
	require.Equal(t, want, dataOf(t, c.address))
	require.Contains(t, c.kvctlFails(t, "restore", file, "--user", "reader"), "no permissions")
	c.kvctl(t, "dump", "--user", "reader")
	sendLines(t, c.Client, "XADD events 1-1 a b")
	loadLibrary(t, &realServer{Client: c.Client}, "library", 1)
	out := c.kvctlFails(t, "dump", "--user", "reader")
	require.Contains(t, out, "1 stream are missing (key events)")
	require.Contains(t, out, "the function libraries are missing")
}
