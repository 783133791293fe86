package server_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	api "github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// The first rules affect some of the keys in these tests, and the second nearly all.
var someGrouped, mostGrouped = fixture.Grouped("multi:", "job:*", "pipe", "str", "w:", "b", "y", "k1"), fixture.Grouped("*", "*1", "w:*r")

// everyWay has a change from each kind of layout to each, if it starts at Spread.
var everyWay = []ring.Layout{ring.Whole, ring.Spread, someGrouped, mostGrouped, ring.Whole, someGrouped, ring.Spread}

// startForLayouts starts three nodes with four partitions, which stream values of more than 1 KiB.
func startForLayouts(t *testing.T) []*nodetest.Node {
	return nodetest.Start(t, nodetest.Options{Nodes: 3, Partitions: 4, Configure: func(n *nodetest.Node) {
		n.Options.TransferBlockBytes = 1 << 10
	}})
}

func dialAPI(t *testing.T, n *nodetest.Node) *api.Client {
	c, err := api.New(n.Options.HTTPAddress)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func expect(what string, got, want any, err error) error {
	if err == nil && fmt.Sprint(got) != fmt.Sprint(want) {
		return fmt.Errorf("%s: got %v, want %v", what, got, want)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// layoutLoads returns clients that fail on any error, and on any write that is lost, repeated or out of order. Each gets the number of
// its round, from 1.
func layoutLoads(t *testing.T, nodes []*nodetest.Node) []func(ctx context.Context, n int64) error {
	plain := func(i int) *redis.Client {
		c := redis.NewClient(&redis.Options{Addr: nodes[i].Options.RESPAddress, MaxRetries: -1, ReadTimeout: nodetest.Timeout})
		t.Cleanup(func() { c.Close() })
		return c
	}
	r := []*redis.Client{plain(0), plain(1), plain(2)}
	slots := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[1].Options.ClusterAddress}, ReadTimeout: nodetest.Timeout})
	t.Cleanup(func() { slots.Close() })
	web := dialAPI(t, nodes[2])
	spread := []string{nodetest.KeyOf(0, 4), nodetest.KeyOf(1, 4), nodetest.KeyOf(2, 4), nodetest.KeyOf(3, 4)}
	for i := range 40 {
		require.NoError(t, r[0].Set(t.Context(), "fixed:"+strconv.Itoa(i), i, 0).Err())
	}
	return []func(context.Context, int64) error{
		func(ctx context.Context, n int64) error {
			replies, err := r[1].Pipelined(ctx, func(p redis.Pipeliner) error {
				for range 8 {
					p.Incr(ctx, "pipelined")
				}
				return nil
			})
			for i, reply := range replies {
				err = errors.Join(err, expect("pipeline", reply.(*redis.IntCmd).Val(), 8*(n-1)+int64(i)+1, nil))
			}
			return err
		},
		func(ctx context.Context, n int64) error {
			replies, err := r[2].TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.Incr(ctx, "multi:a")
				p.Incr(ctx, "multi:b")
				p.Eval(ctx, "return redis.call('INCR', KEYS[1])", []string{"multi:c"})
				return nil
			})
			return expect("MULTI", replies[2].(*redis.Cmd).Val(), n, err)
		},
		func(ctx context.Context, n int64) error {
			got, err := r[2].Eval(ctx, `local id = redis.call('INCR', KEYS[1]) redis.call('HSET', 'job:' .. id % 5, 'id', id)
				return redis.call('LPUSH', 'waiting', id)`, []string{"id"}).Result()
			return expect("script", got, n, err)
		},
		func(ctx context.Context, _ int64) error {
			err := r[1].MSet(ctx, spread[0], 1, spread[1], 1, spread[2], 1, spread[3], 1).Err()
			deleted, delErr := r[1].Del(ctx, spread...).Result()
			return expect("DEL", deleted, len(spread), errors.Join(err, delErr))
		},
		func(ctx context.Context, _ int64) error {
			keys, err := r[2].Keys(ctx, "fixed:*").Result()
			return expect("KEYS", len(keys), 40, err)
		},
		func(ctx context.Context, n int64) error {
			got, err := slots.Incr(ctx, "cluster-port").Result()
			return expect("cluster port", got, n, err)
		},
		func(ctx context.Context, n int64) error {
			got, err := web.Increment(ctx, "api", 1)
			return expect("API", got, n, err)
		},
	}
}

func TestLayoutChangesUnderLoadWithoutErrors(t *testing.T) {
	t.Parallel()
	nodes := startForLayouts(t)
	loads := layoutLoads(t, nodes)
	rounds := make([]atomic.Int64, len(loads))
	var stop atomic.Bool
	clients, ctx := errgroup.WithContext(t.Context())
	for i, load := range loads {
		clients.Go(func() (err error) {
			for !stop.Load() && err == nil {
				err = load(t.Context(), rounds[i].Add(1))
			}
			return err
		})
	}
	awaitRounds := func() {
		for i := range rounds {
			until := rounds[i].Load() + 2
			require.Eventually(t, func() bool { return rounds[i].Load() >= until || ctx.Err() != nil }, nodetest.Timeout, time.Millisecond)
		}
	}
	for _, to := range everyWay {
		awaitRounds()
		nodes[0].ChangeLayout(to)
	}
	awaitRounds()
	stop.Store(true)
	require.NoError(t, clients.Wait())
}

func TestLayoutChangeKeepsValuesVersionsAndOtherDatabases(t *testing.T) {
	t.Parallel()
	nodes := startForLayouts(t)
	c, other, web := dial(t, nodes[1]), dial(t, nodes[2], "SELECT 8", "SET string other"), dialAPI(t, nodes[2])
	keys := []string{"string", "list", "hash", "set", "zset", "stream", "small"}
	c.do("EVAL", `for i = 1, 400 do local e = 'element-' .. i redis.call('APPEND', 'string', e) redis.call('RPUSH', 'list', e)
		redis.call('HSET', 'hash', e, i) redis.call('SADD', 'set', e) redis.call('ZADD', 'zset', i, e) redis.call('XADD', 'stream', i, 'f', e)
		end redis.call('SET', 'small', 'v', 'EXAT', 4102444800)`, "0")
	contents := func() []string {
		item, err := web.Get(t.Context(), "string")
		require.NoError(t, err)
		return []string{
			fmt.Sprint(item.Version), c.do("GET", "string"), c.do("LRANGE", "list", "0", "-1"), c.do("HLEN", "hash"), c.do("SCARD", "set"),
			c.do("ZRANGE", "zset", "0", "-1"), c.do("XRANGE", "stream", "-", "+"), c.do("EXPIRETIME", "small"), c.do("DBSIZE"),
			other.do("GET", "string"), other.do("DBSIZE"), c.do("CONFIG", "GET", "*layout*"),
		}
	}
	want := contents()
	for _, to := range everyWay {
		unchanged, changed := dial(t, nodes[2], "WATCH "+strings.Join(keys, " "), "MULTI", "STRLEN small"), dial(t, nodes[2], "WATCH small")
		nodes[0].ChangeLayout(to)
		require.Equal(t, want, contents())
		unchanged.do("HLEN", "hash")
		require.Equal(t, "1) (integer) 1\n2) (integer) 400", unchanged.do("EXEC"), "a move is not a change")
		c.do("SET", "small", "v", "KEEPTTL")
		changed.do("MULTI")
		require.Equal(t, "(nil)", changed.do("EXEC"))

		require.EventuallyWithT(t, func(t *assert.CollectT) { // the node's followers apply the change after their leaders
			holders := 0
			for _, r := range nodes[0].Node.Replicas() {
				holders += min(r.State().Len(), 1)
			}
			assert.Equal(t, to == ring.Whole, holders == 2, "%d partitions have keys", holders)
		}, nodetest.Timeout, time.Millisecond)
	}
	nodes[0].ChangeLayout(ring.Whole)
	require.Equal(t, "OK", c.do("SWAPDB", "0", "8"))
	require.Equal(t, `"other"`, c.do("GET", "string"))
	queued := dial(t, nodes[0], "MULTI", "FLUSHDB", "SET string new", "DBSIZE")
	nodes[0].ChangeLayout(ring.Spread)
	require.Equal(t, "1) OK\n2) OK\n3) (integer) 1", queued.do("EXEC"))
	require.Equal(t, len(keys), other.number("DBSIZE"))
	require.Equal(t, "(error) LAYOUT 9 Whole 1", c.do("EVAL", `return {err = "LAYOUT\n9 Whole 1"}`, "0"), "a script cannot fake a change")
}

func TestWaitingClientsFollowALayoutChange(t *testing.T) {
	t.Parallel()
	nodes := startForLayouts(t)
	c, web := dial(t, nodes[1], "CONFIG SET notify-keyspace-events EA", "SET cached 0"), dialAPI(t, nodes[2])
	version, err := web.Put(t.Context(), "w:first", []byte("v"))
	require.NoError(t, err)
	pull := func(changes iter.Seq2[api.Change, error]) func() api.Change {
		next, stop := iter.Pull2(changes)
		t.Cleanup(stop)
		return func() api.Change {
			change, err, _ := next()
			require.NoError(t, err)
			return change
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), nodetest.Timeout)
	defer cancel()
	key := pull(web.Watch(ctx, "w:first", api.AfterVersion(version-1)))
	token := key().Token
	for round, to := range everyWay {
		var blocked []client
		for _, line := range []string{"BLPOP one 0", "BLPOP a b 0", "BLMOVE from to LEFT LEFT 0", "XREAD BLOCK 0 STREAMS x y $ $"} {
			b := dial(t, nodes[2])
			require.NoError(t, b.Write(respclient.AppendCommand(nil, strings.Fields(line)...)))
			blocked = append(blocked, b)
		}
		local := dial(t, nodes[2])
		require.Eventually(t, func() bool { return local.info("blocked_clients") == "4" }, nodetest.Timeout, time.Millisecond)
		events := dial(t, nodes[1], "PSUBSCRIBE __keyevent@0__:*")
		invalidations := dial(t, nodes[2])
		id := strconv.Itoa(invalidations.number("CLIENT", "ID"))
		invalidations.do("SUBSCRIBE", "__redis__:invalidate")
		dial(t, nodes[2], "CLIENT TRACKING ON REDIRECT "+id, "GET cached")

		nodes[0].ChangeLayout(to)
		c.do("SET", "cached", "1")
		require.Contains(t, events.next(), "__keyevent@0__:set\"\n4) \"cached\"", "the move has no events")
		require.Contains(t, invalidations.next(), "__redis__:invalidate")
		for i, line := range []string{"RPUSH one served", "RPUSH b served", "RPUSH from served", "XADD y * f served"} {
			c.do(strings.Fields(line)...)
			require.Contains(t, blocked[i].next(), "served", line)
		}
		value := strconv.Itoa(round)
		c.do("SET", "w:first", value)
		require.Equal(t, value, string(key().Item.Value))
		resumed := pull(web.Watch(ctx, "w:first", api.After(token)))()
		require.Equal(t, value, string(resumed.Item.Value), "a token from before the change")
		token = resumed.Token
	}
}

func TestScansStartOverAfterALayoutChange(t *testing.T) {
	t.Parallel()
	nodes := startForLayouts(t)
	r := redis.NewClient(&redis.Options{Addr: nodes[1].Options.RESPAddress, ReadTimeout: nodetest.Timeout})
	defer r.Close()
	web := kvv1connect.NewKVClient(http.DefaultClient, "http://"+nodes[2].Options.HTTPAddress)
	const count = 1500 // several pages in one partition
	require.NoError(t, r.Eval(t.Context(), "for i = 1, ARGV[1] do redis.call('SET', 'job:' .. i % 7 .. ':' .. i, i) end return 1", nil,
		count).Err())
	for _, to := range everyWay {
		bySCAN, byAPI := map[string]bool{}, map[string]bool{}
		keys := r.Scan(t.Context(), 0, "", 100).Iterator()
		for key := range keys.Vals(t.Context()) {
			bySCAN[key] = true
			if len(bySCAN) == count/2 {
				break
			}
		}
		page := func(token []byte) []byte {
			stream, err := web.Scan(t.Context(), &kvv1.ScanRequest{Prefix: []byte("job:"), Limit: count / 3, PageToken: token})
			require.NoError(t, err)
			for stream.Receive() {
				for _, item := range stream.Msg().GetItems() {
					byAPI[string(item.GetKey())] = true
				}
				token = stream.Msg().GetPageToken()
			}
			require.NoError(t, stream.Err())
			return token
		}
		token := page(nil)
		nodes[0].ChangeLayout(to)
		for key := range keys.Vals(t.Context()) {
			bySCAN[key] = true
		}
		for len(token) > 0 {
			token = page(token)
		}
		require.NoError(t, keys.Err())
		require.Equal(t, [2]int{count, count}, [2]int{len(bySCAN), len(byAPI)})
	}
}

func httpGet(t *testing.T, n *nodetest.Node, path string) string {
	status, body := tryHTTPGet(t, n, path)
	require.Equal(t, http.StatusOK, status, body)
	return body
}

func tryHTTPGet(t *testing.T, n *nodetest.Node, path string) (status int, _ string) {
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.Options.HTTPAddress+path, nil)
	require.NoError(t, err)
	response, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, string(body)
}

func TestLayoutChangeIsRefusedWithoutRoom(t *testing.T) {
	t.Parallel()
	n := startCache(t, "allkeys-lru", 16*mib)[0]
	c := dial(t, n)
	require.Empty(t, c.fill("k", 9*64))
	p, _ := n.Node.Placement()
	request := cluster.ChangeLayout{ClusterID: p.Map.ClusterID, Databases: ring.Whole}
	require.NoError(t, n.Node.ChangeLayout(t.Context(), request))
	var status *cluster.NodeStatus
	require.Eventually(t, func() bool {
		status, _ = n.Node.Status(t.Context())
		return !status.LayoutAttempt.Running
	}, nodetest.Timeout, time.Millisecond)
	require.Contains(t, status.LayoutAttempt.Refusal, "of free memory for the keys that move")
	require.Zero(t, status.LayoutChange)
	require.Equal(t, 9*64, c.number("DBSIZE"), "nothing is evicted")
}

// The first backup is older than all changes, and the others are between them.
func TestBackupsSpanLayoutChanges(t *testing.T) {
	t.Parallel()
	location := cluster.BackupLocation{URL: "file://" + filepath.ToSlash(t.TempDir())}
	open := func(d cluster.BackupLocation) (bucket.Bucket, error) { return backup.OpenLocation(d, "") }
	configure := func(n *nodetest.Node) {
		n.Options.OpenBackups, n.Options.OpenRestore, n.Options.FS, n.Options.Dir = open, open, vfs.OS{}, t.TempDir()
	}
	n := nodetest.Start(t, nodetest.Options{Partitions: 4, Configure: configure, EditMap: func(m *cluster.Map) {
		m.Settings.Backups = cluster.Backups{Location: location, LogSeconds: 1}
	}})[0]
	p, _ := n.Node.Placement()
	c := dial(t, n)
	const script = "local sum = 0 for i = 1, 20 do sum = sum + redis.call('INCRBY', 'k' .. i, ARGV[1]) end return sum / 20"
	// write adds one to each key, and returns a time after that and before any later write.
	write := func() cluster.Millis {
		c.do("EVAL", script, "0", "1")
		at := cluster.MillisOf(time.Now()) + 1
		require.Eventually(t, func() bool { return cluster.MillisOf(time.Now()) > at }, nodetest.Timeout, time.Millisecond)
		return at
	}
	await := func(name string, until cluster.Millis) {
		require.Eventually(t, func() bool {
			b, _ := open(location)
			all, _ := backup.List(t.Context(), b, p.Map.ClusterID)
			return slices.ContainsFunc(all, func(b cluster.Backup) bool { return b.Name == name && b.RestorableTo >= until })
		}, nodetest.Timeout, 20*time.Millisecond)
	}
	backUp := func(name string) {
		require.Eventually(t, func() bool { // the manager may be taking one of its own
			_, err := n.Server.Backups.StartBackup(t.Context(), cluster.StartBackup{ClusterID: p.Map.ClusterID, Name: name})
			return err == nil
		}, nodetest.Timeout, 5*time.Millisecond)
		await(name, 0)
	}
	write()
	backUp("spread")
	beforeChanges := write()
	n.ChangeLayout(ring.Whole)
	changed := cluster.MillisOf(time.Now()) - 1
	whileWhole := write()
	backUp("whole")
	n.ChangeLayout(ring.Spread)
	n.ChangeLayout(someGrouped)
	afterChanges := write()
	backUp("grouped")
	n.ChangeLayout(mostGrouped)
	regrouped := write()
	require.NoError(t, n.Node.ArchiveNow(t.Context()))
	await("spread", regrouped)

	past := func(at cluster.Millis, key string) string {
		return httpGet(t, n, "/v1/past/"+time.UnixMilli(int64(at)).UTC().Format(time.RFC3339Nano)+"/keys/"+key)
	}
	for value, at := range map[string]cluster.Millis{"2": beforeChanges, "3": whileWhole, "4": afterChanges, "5": regrouped} {
		require.Equal(t, value, past(at, "k17"))
	}
	// Recovery points between the steps of a change, which begins at once.
	for at := beforeChanges; at <= min(changed, beforeChanges+200); at += long.Pick[cluster.Millis](25, 1) {
		for i := range 8 {
			require.Equal(t, "2", past(at, "k"+strconv.Itoa(i+1)), "%d ms into the change", at-beforeChanges)
		}
	}
	var restores sync.WaitGroup
	for _, test := range []struct {
		backup string
		until  cluster.Millis
		into   ring.Layout
		value  int
	}{
		{"spread", beforeChanges, ring.Spread, 2}, {"spread", whileWhole, ring.Spread, 3}, {"spread", afterChanges, ring.Whole, 4},
		{"whole", 0, ring.Spread, 3}, {"whole", 0, ring.Whole, 3}, {"whole", afterChanges, ring.Whole, 4},
		{"grouped", 0, someGrouped, 4}, {"grouped", 0, ring.Spread, 4}, {"grouped", regrouped, someGrouped, 5}, {"whole", 0, mostGrouped, 3},
	} {
		restore := func(t *testing.T) {
			restored := nodetest.NewNode(t, "restored")
			configure(restored)
			restored.Start()
			m := nodetest.NewMap([]*nodetest.Node{restored}, 4, 1)
			m.Databases = test.into
			m.Restore = &cluster.Restore{Location: location, Backup: p.Map.ClusterID + "/" + test.backup, Until: test.until}
			nodetest.Publish(t, m, restored)
			require.Eventually(t, func() bool { _, joined := restored.Node.Placement(); return joined }, nodetest.Timeout, time.Millisecond)
			nodetest.UpdateMap(t, func(m *cluster.Map) { m.Restore.Finished = true }, restored)
			nodetest.WaitReady(t, restored)
			r := dial(t, restored)
			require.Equal(t, [2]int{test.value, 20}, [2]int{r.number("EVAL", script, "0", "0"), r.number("DBSIZE")})
			require.Equal(t, test.into, restored.Node.Layout())
		}
		restores.Go(func() { t.Run(fmt.Sprint(test.backup, " with ", test.value, " into ", test.into), restore) })
	}
	restores.Wait()
}
