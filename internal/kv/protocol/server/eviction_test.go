package server_test

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
)

const (
	mib = 1 << 20
	// cacheValue is the size of the values in these tests, of which 64 make one MiB.
	cacheValue = 16 << 10
)

type client struct {
	t *testing.T
	*respclient.Conn
}

func dial(t *testing.T, n *nodetest.Node, lines ...string) client {
	conn, err := respclient.Dial(t.Context(), n.Options.RESPAddress)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	c := client{t, conn}
	for _, line := range lines {
		require.NotContains(t, c.do(strings.Fields(line)...), "(error)")
	}
	return c
}

// next returns the next reply as redis-cli would print it.
func (c client) next() string {
	var reply respclient.Reply
	require.NoError(c.t, c.SetDeadline(time.Now().Add(nodetest.Timeout)))
	require.NoError(c.t, c.Read(&reply))
	var text strings.Builder
	reply.Format(&text)
	return strings.TrimSpace(text.String())
}

func (c client) do(words ...string) string {
	require.NoError(c.t, c.Write(respclient.AppendCommand(nil, words...)))
	return c.next()
}

func (c client) number(words ...string) int {
	n, err := strconv.Atoi(strings.TrimPrefix(c.do(words...), "(integer) "))
	require.NoError(c.t, err)
	return n
}

func (c client) info(field string) string {
	return regexp.MustCompile(field + `:([\w.,=-]+)`).FindStringSubmatch(c.do("INFO"))[1]
}

// fill writes values with pipelines, and returns the first error or "".
func (c client) fill(prefix string, count int) (failure string) {
	const depth = 16
	value := strings.Repeat("v", cacheValue)
	for from := 0; from < count && failure == ""; from += depth {
		var pipeline []byte
		for i := range depth {
			pipeline = respclient.AppendCommand(pipeline, "SET", prefix+strconv.Itoa(from+i), value)
		}
		require.NoError(c.t, c.Write(pipeline))
		for range depth {
			if reply := c.next(); reply != "OK" && failure == "" {
				failure = reply
			}
		}
	}
	return failure
}

// startCache starts a cluster of four partitions whose nodes have the given memory limits.
func startCache(t *testing.T, policy string, limits ...uint64) []*nodetest.Node {
	return nodetest.Start(t, nodetest.Options{Nodes: len(limits), Partitions: 4, Configure: func(n *nodetest.Node) {
		n.Options.MemoryLimit, n.Options.EvictionPolicy, limits = limits[0], policy, limits[1:]
	}})
}

func TestCacheAndQueueShareACluster(t *testing.T) {
	t.Parallel()
	nodes := startCache(t, "", 32*mib, 32*mib, 8*mib)
	cache := dial(t, nodes[0], "CONFIG SET maxmemory-policy allkeys-lfu maxmemory-policy-databases 1=noeviction")
	queue := dial(t, nodes[1], "SELECT 1")
	require.Equal(t, "0", cache.info("evicted_keys"))
	require.Empty(t, queue.fill("job", 64))
	require.Empty(t, cache.fill("hot", 32))
	for round := range 8 {
		for i := range 32 {
			require.Equal(t, cacheValue, cache.number("STRLEN", "hot"+strconv.Itoa(i)), "a key in use stays")
		}
		require.Empty(t, cache.fill(fmt.Sprint("cold", round, "-"), 128))
	}
	require.Equal(t, "allkeys-lfu", cache.info("maxmemory_policy"))
	require.Equal(t, "noeviction", queue.info("maxmemory_policy"))
	require.Equal(t, 64, queue.number("DBSIZE"))
	require.Greater(t, cache.number("DBSIZE"), 3*64, "the cache uses the memory of the smallest node")
	all := []client{cache, queue, dial(t, nodes[2])}
	require.Eventually(t, func() bool { return sumOf(all, "evicted_keys") == 32+8*128-cache.number("DBSIZE") },
		nodetest.Timeout, 10*time.Millisecond)
	require.Less(t, nodes[2].Node.MemoryPeak(), uint64(9*mib))

	require.Contains(t, queue.fill("more", 8*64), "OOM ", "the queue displaces the cache, and then fails")
	require.Greater(t, queue.number("DBSIZE"), 5*64)
	require.Eventually(t, func() bool { return cache.number("DBSIZE") == 0 }, nodetest.Timeout, 10*time.Millisecond)
	require.Equal(t, 1, queue.number("EXISTS", "job0"))
	require.Eventually(t, func() bool {
		for p := range uint32(4) {
			if stateOf(t, nodes[0], p) != stateOf(t, nodes[1], p) || stateOf(t, nodes[0], p) != stateOf(t, nodes[2], p) {
				return false
			}
		}
		return true
	}, nodetest.Timeout, 10*time.Millisecond)
}

// sumOf adds up an INFO field of several nodes.
func sumOf(nodes []client, field string) (sum int) {
	for _, c := range nodes {
		n, err := strconv.Atoi(c.info(field))
		require.NoError(c.t, err)
		sum += n
	}
	return sum
}

func stateOf(t *testing.T, n *nodetest.Node, partition uint32) [3]uint64 {
	status, err := n.Node.Status(t.Context())
	require.NoError(t, err)
	r := status.Replicas[partition]
	return [3]uint64{r.Revision, r.Keys, r.Bytes}
}

func TestIdleDatabaseYieldsToABusyOne(t *testing.T) {
	t.Parallel()
	n := startCache(t, "allkeys-lru", 8*mib)[0]
	idle, busy := dial(t, n, "SELECT 2"), dial(t, n, "SELECT 1")
	require.Empty(t, idle.fill("k", 6*64))
	require.Eventually(t, func() bool {
		require.Empty(t, busy.fill(time.Now().String(), 64))
		return busy.number("DBSIZE") > 2*idle.number("DBSIZE")
	}, nodetest.Timeout, time.Millisecond)
}

func TestLargeWritesEvictWhatTheyNeed(t *testing.T) {
	t.Parallel()
	c := dial(t, startCache(t, "allkeys-random", 24*mib)[0])
	require.Empty(t, c.fill("k", 24*64))
	require.Contains(t, c.do("SETRANGE", "large", strconv.Itoa(30*mib), "x"), "OOM ")
	used, _ := strconv.Atoi(c.info("used_memory"))
	require.Greater(t, used, 20*mib, "a write that can never fit evicts nothing")
	require.Equal(t, 6*mib+1, c.number("SETRANGE", "large", strconv.Itoa(6*mib), "x"))
	require.Equal(t, 7*mib+1, c.number("EVAL", "return redis.call('SETRANGE', KEYS[1], ARGV[1], 'x')", "1", "script", strconv.Itoa(7*mib)))
}

func TestLargeWritesAcrossPartitionsEvictWhatTheyNeed(t *testing.T) {
	t.Parallel()
	from, to := nodetest.KeyOf(0, 4), nodetest.KeyOf(1, 4)
	c := dial(t, startCache(t, "allkeys-lru", 64*mib, 16*mib)[0]) // the node that must evict is not the coordinator
	for i, line := range []string{"COPY FROM TO", "BITOP OR TO FROM", "RENAME FROM TO"} {
		c.do("DEL", to)
		require.Empty(t, c.fill(fmt.Sprint("k", i, "-"), 16*64))
		require.Equal(t, "OK", c.do("SET", from, strings.Repeat("v", 2*mib)))
		require.Equal(t, 2*mib, c.number("STRLEN", from))
		require.NotContains(t, c.do(strings.Fields(strings.NewReplacer("FROM", from, " TO", " "+to).Replace(line))...), "(error)", line)
		require.Equal(t, 2*mib, c.number("STRLEN", to), line)
		require.Greater(t, c.number("DBSIZE"), 4*64, line)
	}
}

func TestSwapOfAFullCacheFailsWithoutEmptyingIt(t *testing.T) {
	t.Parallel()
	c := dial(t, startCache(t, "allkeys-lru", 16*mib)[0])
	require.Empty(t, c.fill("k", 16*64))
	before := c.number("DBSIZE")
	require.Contains(t, c.do("SWAPDB", "0", "2"), "OOM ")
	require.Greater(t, c.number("DBSIZE"), before*3/4)
}

func TestStoredPolicyKeepsTheProtectionOfAFlag(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) { n.Options.EvictionDatabases = "1=noeviction" }})[0]
	dial(t, n, "CONFIG SET maxmemory-policy allkeys-lfu")
	n.Stop()
	n.Options.EvictionDatabases = "" // as in a cluster that is restored without the flag
	n.Start()
	nodetest.WaitReady(t, n)
	require.Equal(t, "allkeys-lfu", dial(t, n).info("maxmemory_policy"))
	require.Equal(t, "noeviction", dial(t, n, "SELECT 1").info("maxmemory_policy"))
}

func TestClientsLearnOfAnEviction(t *testing.T) {
	t.Parallel()
	n := startCache(t, "", 0)[0]
	c := dial(t, n, "CONFIG SET notify-keyspace-events Ee maxmemory-policy volatile-ttl", "SET kept v", "SET k v EX 1000")
	events, watching := dial(t, n, "SUBSCRIBE __keyevent@0__:evicted"), dial(t, n, "WATCH k", "MULTI", "GET k")
	invalidations := dial(t, n)
	id := strconv.Itoa(invalidations.number("CLIENT", "ID"))
	invalidations.do("SUBSCRIBE", "__redis__:invalidate")
	dial(t, n, "CLIENT TRACKING ON REDIRECT "+id, "GET k")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	watch, err := kvv1connect.NewKVClient(http.DefaultClient, "http://"+n.Options.HTTPAddress).
		Watch(ctx, &kvv1.WatchRequest{Target: &kvv1.WatchRequest_Key{Key: []byte("k")}})
	require.NoError(t, err)
	require.True(t, watch.Receive())

	require.Equal(t, "OK", c.do("CONFIG", "SET", "maxmemory", "1"))
	require.Contains(t, events.next(), `"k"`)
	require.Contains(t, invalidations.next(), `"k"`)
	require.Equal(t, "(nil)", watching.do("EXEC"))
	for len(watch.Msg().GetEvents()) == 0 {
		require.True(t, watch.Receive())
	}
	require.Equal(t, kvv1.Event_KIND_DELETE, watch.Msg().GetEvents()[0].GetKind())
	require.Contains(t, c.do("SET", "k", "v"), "OOM ", "nothing is left to evict")
	require.Equal(t, "OK", c.do("CONFIG", "SET", "maxmemory", "0"))
	require.Equal(t, 1, c.number("SETNX", "k", "v"))
	require.Equal(t, 2, c.number("DBSIZE"))
}

func TestOnlyUsesRaiseTheFrequency(t *testing.T) {
	t.Parallel()
	nodes := startCache(t, "allkeys-lfu", 0, 0)
	for i, n := range nodes { // one of them forwards
		key := "{k}" + strconv.Itoa(i)
		c := dial(t, n, "SET "+key+" v", "TYPE "+key, "TTL "+key, "EXISTS "+key, "CLIENT NO-TOUCH ON", "GET "+key, "CLIENT NO-TOUCH OFF")
		require.Zero(t, c.number("OBJECT", "FREQ", key))
		c.do("GET", key)
		c.do("APPEND", key, "v")
		require.Equal(t, 2, c.number("OBJECT", "FREQ", key))
		const writes = "redis.call('DEL', KEYS[2]) return redis.call('OBJECT', 'FREQ', KEYS[1])"
		require.Contains(t, c.do("EVAL", writes, "2", key, "{k}"), "not tracked", "replicas have different counts")
	}
}

func TestCallsAcrossPartitionsUseTheirKeys(t *testing.T) {
	t.Parallel()
	n := startCache(t, "allkeys-lfu", 0)[0]
	for name, read := range map[string]func(a, b string) []string{
		"SUNION": func(a, b string) []string { return []string{"SUNION", a, b} },
		"STORE":  func(a, b string) []string { return []string{"SUNIONSTORE", "{c}union", a, b} },
		"declared": func(a, b string) []string {
			return []string{"EVAL_RO", "return redis.call('SCARD', KEYS[1]) + redis.call('SCARD', KEYS[2])", "2", a, b}
		},
		"undeclared": func(a, b string) []string {
			return []string{"EVAL", "return redis.call('SCARD', ARGV[1]) + redis.call('SCARD', ARGV[2])", "0", a, b}
		},
	} {
		a, b := "{a}"+name, "{b}"+name
		c := dial(t, n, "SADD "+a+" 1", "SADD "+b+" 2")
		if name == "SUNION" || name == "declared" {
			dial(t, n, "CLIENT NO-TOUCH ON").do(read(a, b)...)
		}
		require.Zero(t, c.number("OBJECT", "FREQ", a)+c.number("OBJECT", "FREQ", b), name)
		require.NotContains(t, c.do(read(a, b)...), "ERR", name)
		require.Positive(t, c.number("OBJECT", "FREQ", a), name)
		require.Positive(t, c.number("OBJECT", "FREQ", b), name)
	}
}

func TestPopularKeysSurviveAFailoverBeforeTheFirstEviction(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 3, Partitions: 1, Configure: func(n *nodetest.Node) {
		n.Options.MemoryLimit, n.Options.EvictionPolicy = 8*mib, "allkeys-lfu"
	}})
	leader := nodetest.Leader(t, 0, nodes...)
	others := slices.DeleteFunc(slices.Clone(nodes), func(n *nodetest.Node) bool { return n == leader })
	c := dial(t, others[0])
	require.Empty(t, c.fill("hot", 16))
	require.Empty(t, c.fill("cold", 256))
	exists := []string{"EXISTS"}
	for i := range 16 {
		exists = append(exists, "hot"+strconv.Itoa(i))
		require.Equal(t, cacheValue, c.number("STRLEN", exists[i+1]))
	}
	for _, n := range others {
		require.Eventually(t, func() (knowsAll bool) {
			n.Node.ViewStore(func(st *store.Store) {
				knowsAll = !slices.ContainsFunc(exists[1:], func(key string) bool {
					count, _ := st.Evictor.UseCount([]byte(key))
					return count == 0
				})
			})
			return knowsAll
		}, nodetest.Timeout, 10*time.Millisecond)
	}
	leader.StopAndWaitForPeers(others...)
	nodetest.Leader(t, 0, others...)
	require.Empty(t, c.fill("new", 512))
	require.Zero(t, c.number("EXISTS", "cold0"))
	require.Equal(t, 16, c.number(exists...))
}

func TestProtectedDatabaseIsNeverEvictedWhileSettingsChange(t *testing.T) {
	t.Parallel()
	n := startCache(t, "", 0)[0]
	queue := dial(t, n, "SELECT 1", "SET job v", "CONFIG SET maxmemory 1")
	require.Equal(t, "OK", queue.do("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory-policy-databases", "1=noeviction"))
	require.Equal(t, "OK", queue.do("CONFIG", "SET", "maxmemory-policy-databases", "", "maxmemory-policy", "volatile-lru"))
	require.Equal(t, 1, queue.number("DBSIZE"))
	require.Equal(t, "OK", queue.do("CONFIG", "SET", "maxmemory-policy", "allkeys-lru"))
	require.Eventually(t, func() bool { return queue.number("DBSIZE") == 0 }, nodetest.Timeout, time.Millisecond)
}

func TestDefaultPoliciesProtectADatabase(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{
		Configure: func(n *nodetest.Node) {
			n.Options.EvictionPolicy, n.Options.EvictionDatabases = "allkeys-lfu", "1=noeviction"
		},
	})
	cache, queue := dial(t, nodes[0], "SET a v", "SET b v"), dial(t, nodes[0], "SELECT 1", "RPUSH q job")
	evicted := func(want int) func() bool {
		return func() bool { return cache.info("evicted_keys") == strconv.Itoa(want) }
	}
	require.Equal(t, "OK", cache.do("CONFIG", "SET", "maxmemory", "1"))
	require.Eventually(t, evicted(2), nodetest.Timeout, time.Millisecond)
	require.Zero(t, cache.number("DBSIZE"))
	require.Equal(t, 1, queue.number("LLEN", "q"))
	require.Equal(t, "noeviction", queue.info("maxmemory_policy"))

	require.Equal(t, "OK", cache.do("CONFIG", "RESETSTAT"))
	require.Equal(t, "OK", cache.do("CONFIG", "SET", "maxmemory-policy-databases", ""), "an empty list replaces the default too")
	require.Contains(t, cache.do("CONFIG", "GET", "maxmemory-policy-databases"), `2) ""`)
	require.Eventually(t, evicted(1), nodetest.Timeout, time.Millisecond)
	require.Zero(t, queue.number("LLEN", "q"))
}

func TestAllReadsCountHitsAndMisses(t *testing.T) {
	t.Parallel()
	c := dial(t, startCache(t, "", 0)[0], "HSET h f v", "SET s v", "HGET h f", "CONFIG RESETSTAT",
		"GET s", "HGET h f", "HGET h other", "STRLEN s", "EXISTS s none h", "GET none", "LRANGE none 0 1", "STRLEN none", "HSET h f w",
		"MULTI", "DEL none", "HLEN h", "ZCARD none", "EXEC")
	require.Equal(t, "7", c.info("keyspace_hits"))
	require.Equal(t, "5", c.info("keyspace_misses"))
}

func TestEvictionSettings(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{
		Configure: func(n *nodetest.Node) { n.Options.MemoryLimit, n.Options.EvictionPolicy = 64*mib, "allkeys-lru" },
	})
	c := dial(t, nodes[0])
	get := func(name string) string { return strings.Split(c.do("CONFIG", "GET", name), `"`)[3] }
	set := func(name, value string) string { return c.do("CONFIG", "SET", name, value) }
	require.Equal(t, "OK", set("maxmemory", "64mb"))
	require.Equal(t, "allkeys-lru", get("maxmemory-policy"))
	require.Equal(t, "OK", set("maxmemory-policy", "NoEviction"))
	require.Equal(t, "OK", set("maxmemory-policy-databases", "3=volatile-ttl, 2=allkeys-LFU"))
	require.Equal(t, "OK", set("maxmemory", "10mb"))
	for _, bad := range []string{"1", "16=noeviction", "1=lru", "1=noeviction,1=allkeys-lru"} {
		require.Contains(t, set("maxmemory-policy-databases", bad), "argument must", bad)
	}
	require.Contains(t, set("maxmemory", "65mb"), "can only lower")

	nodes[0].Stop()
	nodes[0].Start()
	nodetest.WaitReady(t, nodes...)
	c = dial(t, nodes[0])
	require.Equal(t, "noeviction", get("maxmemory-policy"))
	require.Equal(t, "2=allkeys-lfu,3=volatile-ttl", get("maxmemory-policy-databases"))
	require.Equal(t, strconv.Itoa(10*mib), get("maxmemory"))
	require.Eventually(t, func() bool { return nodes[0].Node.MemoryLimit() == 10*mib }, nodetest.Timeout, time.Millisecond)

	nodetest.UpdateMap(t, func(m *cluster.Map) { m.Settings.Eviction.Policy = "allkeys-random" }, nodes...)
	require.Equal(t, "allkeys-random", get("maxmemory-policy"))
	require.Contains(t, set("maxmemory-policy", "noeviction"), "spec.eviction")
	c.do("SELECT", "2")
	require.Equal(t, "allkeys-lfu", get("maxmemory-policy"))
}
