package node_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"connectrpc.com/connect"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// coldCluster has two partitions, and one node whose reads are about to hang.
type coldCluster struct {
	t           *testing.T
	sick, other *nodetest.Node
	partition   uint32 // the sick node leads it
	calls       sync.WaitGroup
}

func startColdCluster(t *testing.T, partition uint32) *coldCluster {
	nodes := startWithHangingVolumes(t, 2, func(n *nodetest.Node) {
		n.Options.Tiering, n.Options.MemoryLimit = true, 64<<20
		n.Options.MinSpillBytes = 1
	})
	sick := nodetest.Leader(t, partition, nodes...)
	return &coldCluster{t: t, sick: sick, other: nodes[(slices.Index(nodes, sick)+1)%len(nodes)], partition: partition}
}

// key returns a key in the partition of the sick node.
func (c *coldCluster) key(name string) string {
	return name + "{" + nodetest.KeyOf(c.partition, 2) + "}"
}

// client returns a client that never sends a command again. It gives up before the step of a transaction would.
func (c *coldCluster) client(n *nodetest.Node) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: n.Options.RESPAddress, Protocol: 2, MaxRetries: -1, ReadTimeout: nodetest.Timeout / 3})
	c.t.Cleanup(func() { client.Close() })
	return client
}

func (c *coldCluster) write(args ...any) {
	require.NoError(c.t, c.client(c.sick).Do(c.t.Context(), args...).Err())
}

// hangAfter makes all values cold on the sick node, and lets it read only that many.
func (c *coldCluster) hangAfter(reads int64) {
	require.NoError(c.t, c.sick.Node.Tiering().SpillAll())
	volumeOf(c.sick).freeReads.Store(reads)
	hang(c.t, &volumeOf(c.sick).reads)
}

// awaitHungRead also returns if a busy machine has caused an election before that.
func (c *coldCluster) awaitHungRead() {
	fixture.WaitFor(c.t, "a read that hangs", func() bool { return volumeOf(c.sick).freeReads.Load() < 0 || !c.sick.Leads(c.partition) })
}

// expect starts a command, and checks its reply.
func (c *coldCluster) expect(want string, on *nodetest.Node, args ...any) {
	client := c.client(on)
	c.calls.Go(func() {
		reply, err := client.Do(c.t.Context(), args...).Result()
		assert.NoError(c.t, err, "%v", args)
		assert.Equal(c.t, want, fmt.Sprint(reply), "%v", args)
	})
}

// A script that follows a chain of this many keys reads its end under the partition's lock.
const chainLength, readsUnderLock = 100, 80

// followChain returns the name of the key at the end of the chain.
const followChain = `local key = KEYS[1] for i = 1, ARGV[1] do key = redis.call('GET', key) end `

func (c *coldCluster) writeChain() {
	mset := []any{"MSET"}
	for i := range chainLength {
		mset = append(mset, c.key(fmt.Sprint(i)), c.key(fmt.Sprint(i+1)))
	}
	c.write(mset...)
}

func (c *coldCluster) search(isBuilt bool) {
	create := []any{"FT.CREATE", "docs", "PREFIX", 1, "doc", "SCHEMA", "text", "TEXT"}
	found := "[1 " + c.key("doc") + " [text cold]]"
	c.write("HSET", c.key("doc"), "text", "cold")
	if isBuilt {
		c.write(create...)
		c.expect(found, c.sick, "FT.SEARCH", "docs", "cold")
		c.calls.Wait()
		c.hangAfter(0)
	} else {
		c.hangAfter(1) // for the estimate of the index's size
		c.write(create...)
	}
	c.expect(found, c.sick, "FT.SEARCH", "docs", "cold")
	c.expect(found, c.other, "FT.SEARCH", "docs", "cold")
}

// writeToBothPartitions runs a transaction with a command that has the given length. A long one does not share an epoch.
func (c *coldCluster) writeToBothPartitions(length int) {
	a, b := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	c.write("MSET", a, "10", b, "20")
	c.hangAfter(0)
	replies, err := c.client(c.sick).TxPipelined(c.t.Context(), func(p redis.Pipeliner) error {
		p.Incr(c.t.Context(), a)
		p.Incr(c.t.Context(), b)
		p.Set(c.t.Context(), c.key("padding"), strings.Repeat("v", length), 0)
		return nil
	})
	require.NoError(c.t, err)
	require.Equal(c.t, "[incr "+a+": 11 incr "+b+": 21]", fmt.Sprint(replies[:2]))
	c.expect("[11 21]", c.sick, "MGET", a, b)
}

func (c *coldCluster) writeInEveryWay() {
	c.write("MSET", c.key("own"), "10", c.key("forwarded"), "20", c.key("script"), "30", c.key("api"), "40")
	c.write("RPUSH", c.key("list"), "first", "second")
	c.hangAfter(0)
	c.expect("11", c.sick, "INCR", c.key("own"))
	c.awaitHungRead()
	c.expect("21", c.other, "INCR", c.key("forwarded"))
	c.expect("31", c.sick, "EVAL", "return redis.call('INCR', KEYS[1])", 1, c.key("script"))
	c.expect("OK", c.sick, "SET", c.key("new"), "needs no value")
	c.expect("["+c.key("list")+" first]", c.sick, "BLPOP", c.key("list"), 0)
	ctx, cancel := context.WithTimeout(c.t.Context(), nodetest.Timeout)
	defer cancel()
	api := kvv1connect.NewKVClient(http.DefaultClient, "http://"+c.sick.Options.HTTPAddress, connect.WithGRPCWeb())
	sum, err := api.Increment(ctx, &kvv1.IncrementRequest{Key: []byte(c.key("api"))})
	require.NoError(c.t, err)
	require.EqualValues(c.t, 41, sum.GetValue())
	c.calls.Wait()
	c.expect("[11 21 31 41]", c.sick, "MGET", c.key("own"), c.key("forwarded"), c.key("script"), c.key("api"))
	c.expect("[second]", c.sick, "LRANGE", c.key("list"), 0, -1)
}

// The disk does not recover before the test ends. Package sim checks how long the calls take.
func TestCallsThatWaitForColdValuesSucceedWhileReadsHang(t *testing.T) {
	t.Parallel()
	var clusters sync.WaitGroup // they are idle for most of the time, so they need not take turns
	defer clusters.Wait()
	for name, run := range map[string]func(*coldCluster){
		"searches":                       func(c *coldCluster) { c.search(true) },
		"searches that wait for a build": func(c *coldCluster) { c.search(false) },
		"writes":                         (*coldCluster).writeInEveryWay,
		"an epoch, in partition 0":       func(c *coldCluster) { c.writeToBothPartitions(1) },
		"an epoch, in partition 1":       func(c *coldCluster) { c.writeToBothPartitions(1) },
		"a transaction, in partition 0":  func(c *coldCluster) { c.writeToBothPartitions(128 << 10) },
		"a transaction, in partition 1":  func(c *coldCluster) { c.writeToBothPartitions(128 << 10) },
		"a read under the lock": func(c *coldCluster) {
			c.writeChain()
			c.hangAfter(readsUnderLock)
			c.expect(c.key("100"), c.sick, "EVAL_RO", followChain+"return key", 1, c.key("0"), chainLength)
			c.awaitHungRead()
			c.expect("1", c.sick, "INCR", c.key("new"))
		},
		"a write under the lock": func(c *coldCluster) {
			c.writeChain()
			c.hangAfter(readsUnderLock)
			c.expect("1", c.sick, "EVAL", followChain+"return redis.call('INCR', key)", 1, c.key("0"), chainLength)
			c.calls.Wait()
			c.expect("1", c.sick, "GET", c.key("100"))
		},
	} {
		clusters.Go(func() {
			t.Run(name, func(t *testing.T) {
				partition := uint32(0)
				if strings.HasSuffix(name, "partition 1") {
					partition = 1
				}
				c := startColdCluster(t, partition)
				defer c.calls.Wait()
				run(c)
				c.awaitHungRead()
			})
		})
	}
}
