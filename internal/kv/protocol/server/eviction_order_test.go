package server_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/redistest"
)

// skippingClock is the system's clock, which can skip ahead.
type skippingClock struct {
	start   time.Time
	skipped atomic.Int64
}

func (c *skippingClock) Monotonic() int64 { return int64(time.Since(c.start)) + c.skipped.Load() }
func (c *skippingClock) WallMillis() int64 {
	return c.start.Add(time.Duration(c.Monotonic())).UnixMilli()
}

// forKeys sends a command for each of count numbered keys, and returns how many replies were 1.
func (c client) forKeys(command, prefix string, count int, args ...string) (ones int) {
	const depth = 50
	for from := 0; from < count; from += depth {
		var pipeline []byte
		for i := range depth {
			pipeline = respclient.AppendCommand(pipeline, append([]string{command, prefix + strconv.Itoa(from+i)}, args...)...)
		}
		require.NoError(c.t, c.Write(pipeline))
		for range depth {
			reply := c.next()
			if require.NotContains(c.t, reply, "(error)"); reply == "(integer) 1" {
				ones++
			}
		}
	}
	return ones
}

// A cache holds idle keys, and new ones fill it for the first time.
func TestFirstFillingKeepsTheKeysThatRedisKeeps(t *testing.T) {
	t.Parallel()
	const oldKeys, newKeys = 2500, 2000
	type server struct {
		name, policy, oldDatabase, newDatabase string
		ours, redis                            client
	}
	var servers []server
	program, value := redistest.Release(t, "redis-server", "8.8.0"), strings.Repeat("v", 2000)
	clock := &skippingClock{start: time.Now()}
	for _, c := range []struct {
		before, policy, oldDatabase, newDatabase string
		partitions                               int
	}{
		{"allkeys-lru", "allkeys-lru", "0", "0", 1},
		{"volatile-lru", "volatile-lru", "0", "0", 16},
		{"noeviction", "allkeys-lru", "0", "0", 4},
		{"allkeys-lru", "allkeys-lru", "1", "0", 4},
		{"allkeys-lrm", "allkeys-lrm", "0", "1", 4},
		{"volatile-ttl", "volatile-ttl", "1", "2", 4},
	} {
		n := nodetest.Start(t, nodetest.Options{Partitions: c.partitions, Configure: func(n *nodetest.Node) {
			n.Options.Clock, n.Options.HistoryBytes = clock, 16<<10 // Redis keeps no history
		}})[0]
		conn, err := respclient.Dial(t.Context(), redistest.StartWith(t, redistest.Options{Program: program}))
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		s := server{fmt.Sprint(c), c.policy, c.oldDatabase, c.newDatabase, dial(t, n), client{t, conn}}
		for _, each := range []client{s.ours, s.redis} {
			require.Equal(t, "OK", each.do("CONFIG", "SET", "maxmemory", "8mb", "maxmemory-policy", c.before))
			each.do("SELECT", c.oldDatabase)
			each.forKeys("SET", "old", oldKeys, value, "EX", "7200")
			each.forKeys("STRLEN", "old", oldKeys)
		}
		servers = append(servers, s)
	}
	awaitIdle := func(seconds int) {
		last := servers[len(servers)-1].redis
		require.Eventually(t, func() bool { return last.number("OBJECT", "IDLETIME", fmt.Sprint("old", oldKeys-1)) >= seconds },
			nodetest.Timeout, 10*time.Millisecond)
	}
	awaitIdle(3)
	clock.skipped.Add(int64(time.Hour)) // the old keys are far older than the new ones, however slowly those are written
	awaitIdle(4)
	for _, s := range servers {
		fill := func(c client) (oldKept, newKept int) {
			require.NoError(t, c.SetDeadline(time.Time{})) // the connection has waited for the other servers
			require.Equal(t, "OK", c.do("CONFIG", "SET", "maxmemory-policy", s.policy))
			c.do("SELECT", s.newDatabase)
			c.forKeys("SET", "new", newKeys, value, "EX", "86400")
			newKept = c.forKeys("EXISTS", "new", newKeys)
			c.do("SELECT", s.oldDatabase)
			return c.forKeys("EXISTS", "old", oldKeys), newKept
		}
		redisOld, redisNew := fill(s.redis)
		ourOld, ourNew := fill(s.ours)
		t.Logf("%s: Redis keeps %d old and %d new keys, and ringkv %d and %d", s.name, redisOld, redisNew, ourOld, ourNew)
		if ourOld == oldKeys || ourOld < redisOld*3/4 || ourNew < redisNew-newKeys/200 {
			t.Errorf("%s evicts other keys than Redis", s.name)
		}
	}
}
