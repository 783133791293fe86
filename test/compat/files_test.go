package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
)

// TestRDBExportAndImport checks that redis-cli --rdb exports the cluster, and that the file can be imported again.
func TestRDBExportAndImport(t *testing.T) {
	ctx, prefix := t.Context(), newPrefix()
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: clustered.addresses()})
	defer c.Close()
	for i := range 50 {
		require.NoError(t, c.Set(ctx, fmt.Sprintf("%s%d", prefix, i), i, time.Hour).Err())
	}
	require.NoError(t, c.HSet(ctx, prefix+"hash", "f", "v").Err())
	require.NoError(t, c.ZAdd(ctx, prefix+"zset", redis.Z{Score: 1.5, Member: "m"}).Err())
	file := filepath.Join(t.TempDir(), "dump.rdb")
	(&redisCLI{path: redisTool(t, "redis-cli"), addresses: plain.addresses()[:1]}).must(t, "--rdb", file)
	info, err := os.Stat(file)
	require.NoError(t, err)
	require.NotZero(t, info.Size())

	for i := range 25 {
		require.NoError(t, c.Del(ctx, fmt.Sprintf("%s%d", prefix, i)).Err())
	}
	require.NoError(t, c.Del(ctx, prefix+"hash").Err())
	require.NoError(t, c.Del(ctx, prefix+"zset").Err())
	source, err := redisimport.Open(file, nil)
	require.NoError(t, err)
	l := new(redisimport.Loader)
	require.NoError(t, l.Open(ctx, respcluster.Options{Addresses: clustered.addresses(), Timeout: waitTimeout}))
	require.NoError(t, l.Load(source))
	require.NoError(t, l.Close())
	require.GreaterOrEqual(t, l.Written.Load(), int64(27))
	require.Equal(t, "24", c.Get(ctx, prefix+"24").Val())
	require.Greater(t, c.TTL(ctx, prefix+"24").Val(), 50*time.Minute)
	require.Equal(t, map[string]string{"f": "v"}, c.HGetAll(ctx, prefix+"hash").Val())
	require.Equal(t, 1.5, c.ZScore(ctx, prefix+"zset", "m").Val())
	require.True(t, strings.HasPrefix(source.Producer(), "Redis"))
}
