package server_test

import (
	"context"
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/test/nodetest"
)

// stallingBucket blocks the uploads of snapshots while stalls is set. The first one that is canceled clears it.
type stallingBucket struct {
	bucket.Bucket
	stalls *atomic.Bool
}

func (b stallingBucket) Put(ctx context.Context, name string, body io.Reader) error {
	if strings.HasSuffix(name, ".state.zst") && b.stalls.Load() {
		<-ctx.Done()
		b.stalls.Store(false)
		return ctx.Err()
	}
	return b.Bucket.Put(ctx, name, body)
}

// backedUpCache is a full cache with a backup location.
type backedUpCache struct {
	client
	node   *nodetest.Node
	id     string
	stalls atomic.Bool
}

func startBackedUpCache(t *testing.T, nodes int) *backedUpCache {
	c := new(backedUpCache)
	c.node = nodetest.Start(t, nodetest.Options{
		Nodes: nodes, Partitions: 4,
		Configure: func(n *nodetest.Node) {
			n.Options.MemoryLimit, n.Options.EvictionPolicy = 8*mib, "allkeys-lru"
			n.Options.OpenBackups = func(d cluster.BackupLocation) (bucket.Bucket, error) {
				b, err := backup.OpenLocation(d, "")
				return stallingBucket{b, &c.stalls}, err
			}
		},
		EditMap: func(m *cluster.Map) {
			c.id, m.Settings.Backups.Location.URL = m.ClusterID, "file://"+filepath.ToSlash(t.TempDir())
		},
	})[0]
	c.client = dial(t, c.node)
	require.Empty(t, c.fill("k", 9*64))
	return c
}

func (c *backedUpCache) usedMemory() int {
	bytes, err := strconv.Atoi(c.info("used_memory"))
	require.NoError(c.t, err)
	return bytes
}

func (c *backedUpCache) startBackup() {
	_, err := c.node.Server.Backups.StartBackup(c.t.Context(), cluster.StartBackup{ClusterID: c.id, Name: "full"})
	require.NoError(c.t, err)
}

// awaitBackup waits until the running backup or verification has succeeded.
func (c *backedUpCache) awaitBackup() cluster.Backup {
	var status *cluster.BackupsStatus
	require.Eventually(c.t, func() bool {
		var err error
		status, err = c.node.Server.Backups.BackupsStatus(c.t.Context())
		return err == nil && status.Running == nil
	}, 2*nodetest.Timeout, 5*time.Millisecond)
	require.Nil(c.t, status.Problem)
	require.Len(c.t, status.Backups, 1)
	return status.Backups[0]
}

func TestBackupEvictsWhenWritesOutrunIt(t *testing.T) {
	t.Parallel()
	c := startBackedUpCache(t, 2)
	c.stalls.Store(true)
	c.startBackup()
	for i := 0; c.stalls.Load(); i++ {
		require.Equal(t, "OK", c.do("SET", "new"+strconv.Itoa(i), strings.Repeat("v", cacheValue)))
	}
	require.NotZero(t, c.awaitBackup().Keys)
}

func TestVerifyingAndReadingABackupEvictNothing(t *testing.T) {
	t.Parallel()
	c := startBackedUpCache(t, 1)
	require.Equal(t, "OK", c.do("SET", "kept", "old"))
	c.startBackup()
	taken := time.UnixMilli(int64(c.awaitBackup().Taken)).UTC().Format(time.RFC3339Nano)
	keys := c.do("DBSIZE")
	_, err := c.node.Server.Backups.VerifyBackup(t.Context(), cluster.NamedBackup{ClusterID: c.id, Name: "full"})
	require.NoError(t, err)
	require.NotZero(t, c.awaitBackup().Verified)
	require.Equal(t, keys, c.do("DBSIZE"))

	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.node.Options.HTTPAddress+"/v1/past/"+taken+"/keys/kept", nil)
	require.NoError(t, err)
	response, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Equal(t, "old", string(body))
	require.Equal(t, keys, c.do("DBSIZE"))
	require.Greater(t, c.usedMemory(), 7*mib)
}

func TestWriteThatCanNeverFitEvictsNothing(t *testing.T) {
	t.Parallel()
	n := startCache(t, "allkeys-lru", 8*mib)[0]
	c, queue := dial(t, n, "CONFIG SET maxmemory-policy-databases 1=noeviction"), dial(t, n, "SELECT 1")
	value := func(mebibytes int) string { return strings.Repeat("v", mebibytes*mib) }
	require.Equal(t, "OK", queue.do("SET", "job", value(4)))
	require.Empty(t, c.fill("k", 32))
	var spread []string
	for p := range uint32(4) {
		spread = append(spread, nodetest.KeyOf(p, 4), value(1))
	}
	for _, words := range [][]string{
		{"SET", "huge", value(7)},
		{"SET", "k0", value(5)},
		{"HSET", "huge", "f", value(5)},
		{"EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", "1", "huge", value(5)},
		append([]string{"MSET"}, spread...),
	} {
		require.Contains(t, c.do(words...), "OOM ", words[0])
	}
	require.Contains(t, queue.do("APPEND", "job", value(5)), "OOM ")
	require.Equal(t, 32, c.number("DBSIZE"))
	require.Equal(t, "OK", queue.do("SET", "job", value(5)), "a write may replace data that cannot be evicted")
}
