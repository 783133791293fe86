package server_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const fullLimit = 8 * mib

// fullCluster has one partition, and a backup from when its nodes were at their memory limit.
type fullCluster struct {
	client
	nodes     []*nodetest.Node
	clusterID string
	bucket    bucket.Bucket
	taken     cluster.Millis
}

// startFullCluster fills the cluster with a script that gets a counter as n.
func startFullCluster(t *testing.T, nodes int, fs vfs.FS, fill string) *fullCluster {
	open := func(d cluster.BackupLocation) (bucket.Bucket, error) { return backup.OpenLocation(d, "") }
	location := cluster.BackupLocation{URL: "file://" + filepath.ToSlash(t.TempDir())}
	c := new(fullCluster)
	c.nodes = nodetest.Start(t, nodetest.Options{Nodes: nodes, Configure: func(n *nodetest.Node) {
		n.Options.MemoryLimit, n.Options.OpenBackups = fullLimit, open
		n.Options.FS, n.Options.Dir = fs, t.TempDir()
	}})
	t.Cleanup(func() { // before the directories are removed
		for _, n := range c.nodes {
			n.Stop()
		}
	})
	c.client = dial(t, c.nodes[0], "SET apple 1", "SET pear 2", "SADD basket a b", "SADD box b c")
	reply := "OK"
	for reply == "OK" {
		reply = c.do("EVAL", "local n = redis.call('incr', 'n'); "+fill+"; return redis.status_reply('OK')", "0")
	}
	require.Contains(t, reply, "OOM")
	nodetest.UpdateMap(t, func(m *cluster.Map) {
		c.clusterID, m.Settings.Backups = m.ClusterID, cluster.Backups{Location: location, LogSeconds: 1}
	}, c.nodes...)
	var err error
	c.bucket, err = open(location)
	require.NoError(t, err)
	c.taken = c.await("the first backup", func(b cluster.Backup) bool { return !b.Incomplete }).Taken
	return c
}

func (c *fullCluster) await(what string, isReady func(cluster.Backup) bool) (found cluster.Backup) {
	fixture.WaitFor(c.t, what, func() bool {
		all, _ := backup.List(c.t.Context(), c.bucket, c.clusterID)
		return slices.ContainsFunc(all, func(b cluster.Backup) bool { found = b; return isReady(b) })
	})
	return found
}

// now returns a restorable time after all writes so far.
func (c *fullCluster) now() cluster.Millis {
	at := cluster.MillisOf(time.Now()) + 1
	c.await("the archived log", func(b cluster.Backup) bool { return b.RestorableTo >= at })
	return at
}

func (c *fullCluster) read(at cluster.Millis, path string) string {
	_, body := tryHTTPGet(c.t, c.nodes[0], "/v1/past/"+time.UnixMilli(int64(at)).UTC().Format(time.RFC3339Nano)+path)
	return body
}

const fillWithLargeValues = "redis.call('set', n, string.rep('v', 200000))"

func TestFullClusterVerifiesAndReadsItsBackups(t *testing.T) {
	t.Parallel()
	for name, fill := range map[string]string{
		"small keys":     "for i = 1, 2000 do redis.call('set', 'key:' .. n .. ':' .. i, i) end",
		"large values":   fillWithLargeValues,
		"one collection": "for i = 1, 500 do redis.call('hset', 'large', n .. ':' .. i, string.rep('v', 200)) end",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startFullCluster(t, 3, vfs.OS{}, fill)
			require.Equal(t, "OK", c.do("RENAME", "pear", "apple"))
			derive := "#!lua flags=allow-oom\nredis.call('sinterstore', 'both', 'basket', 'box') " +
				"return redis.call('set', 'count', redis.call('dbsize') .. redis.call('get', 'apple'))"
			require.Equal(t, "OK", c.do("EVAL", derive, "0"))
			later := c.now()

			require.Equal(t, "1", c.read(c.taken, "/keys/apple"))
			require.Equal(t, "2", c.read(c.taken, "/keys/pear"))
			require.Equal(t, "2", c.read(later, "/keys/apple"))
			require.Equal(t, strings.Trim(c.do("GET", "count"), `"`), c.read(later, "/keys/count"))
			require.Contains(t, c.read(later, "/elements/both"), `"b"`)
			require.Contains(t, c.read(later, "/keys/pear"), "no such key")
			memory := c.nodes[0].Node.Budget()
			require.Positive(t, memory.UsedFor(budget.Backups))
			require.Less(t, memory.UsedFor(budget.Backups), memory.BackupShare())

			first := c.await("the backup", func(b cluster.Backup) bool { return b.Taken == c.taken })
			fixture.WaitFor(t, "the verification to start", func() bool {
				_, err := c.nodes[0].Server.Backups.VerifyBackup(t.Context(), cluster.NamedBackup{ClusterID: c.clusterID, Name: first.Name})
				return err == nil
			})
			require.Empty(t, c.await("the verification", func(b cluster.Backup) bool { return b.Verified != 0 }).Damage)
		})
	}
}

func TestOnlyReadsOfAWholePartitionNeedSpaceOnTheVolume(t *testing.T) {
	t.Parallel()
	fs := crashfs.New()
	c := startFullCluster(t, 1, fs, fillWithLargeValues)
	later, scratch := c.now(), c.nodes[0].Node.Scratch()
	fs.SetSize(3 * fullLimit)
	fixture.WaitFor(t, "a measurement of the volume", func() bool { return scratch.Limit() < fullLimit })

	require.Equal(t, "1", c.read(c.taken, "/keys/apple"))
	require.Equal(t, "2", c.read(c.taken, "/keys/pear"))
	listing := c.read(c.taken, "/keys?prefix=b")
	require.Contains(t, listing, "basket")
	require.Contains(t, listing, "box")
	require.Contains(t, c.read(c.taken, "/keys"), "to spare on its volume")
	require.Contains(t, c.read(later, "/keys/apple"), "to spare on its volume")
	require.Zero(t, c.nodes[0].Node.Budget().UsedFor(budget.Backups))

	fs.SetSize(10 * fullLimit)
	fixture.WaitFor(t, "a measurement of the volume", func() bool { return scratch.Limit() > 2*fullLimit })
	require.Equal(t, "1", c.read(later, "/keys/apple"))
}
