package compat

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/tracking"
	"github.com/ringkv/ringkv/test/seeds"
)

// monotonicKey is a counter key with a record of each acknowledged value and its time.
type monotonicKey struct {
	key string

	mu    sync.Mutex
	acked []ackedCount // guarded by mu
}

type ackedCount struct {
	value int64
	at    time.Time
}

// minVisible returns the lowest value that a read starting at the given time may see: the last one acknowledged more
// than tracking.Bound earlier.
func (k *monotonicKey) minVisible(read time.Time) (value int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := len(k.acked) - 1; i >= 0; i-- {
		if k.acked[i].at.Add(tracking.Bound).Before(read) {
			return k.acked[i].value
		}
	}
	return 0
}

func (k *monotonicKey) incrementLoop(ctx context.Context, writer rueidis.Client, random *rand.Rand) {
	for ctx.Err() == nil {
		value, err := writer.Do(ctx, writer.B().Incr().Key(k.key).Build()).AsInt64()
		if err == nil {
			k.mu.Lock()
			k.acked = append(k.acked, ackedCount{value, time.Now()})
			k.mu.Unlock()
		}
		time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond) // so that most reads hit the cache
	}
}

// cachingReader reads through the client-side cache of a client connected to one node.
type cachingReader struct {
	client      rueidis.Client
	hits, reads int
	staleReads  []string

	mu sync.Mutex
	// frozen is set while the node is suspended and shortly afterwards, when invalidations may be delayed.
	frozen bool // guarded by mu
}

func (c *cachingReader) setFrozen(frozen bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.frozen = frozen
}

func (c *cachingReader) run(ctx context.Context, counters []*monotonicKey, random *rand.Rand) {
	for ctx.Err() == nil {
		counter := counters[random.IntN(len(counters))]
		c.mu.Lock()
		frozen := c.frozen
		start := time.Now()
		c.mu.Unlock()
		reply := c.client.DoCache(ctx, c.client.B().Get().Key(counter.key).Cache(), time.Minute)
		value, err := reply.AsInt64()
		if err != nil && !rueidis.IsRedisNil(err) {
			time.Sleep(10 * time.Millisecond)
			continue
		}
		c.reads++
		if reply.IsCacheHit() {
			c.hits++
		}
		if least := counter.minVisible(start); value < least && !frozen {
			c.staleReads = append(c.staleReads,
				fmt.Sprintf("%s is %d, %d was acknowledged more than %v before", counter.key, value, least, tracking.Bound))
		}
		time.Sleep(100 * time.Microsecond)
	}
}

func TestCacheStalenessIsBoundedDuringFailover(t *testing.T) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	connect := func(address string, option rueidis.ClientOption) rueidis.Client {
		option.InitAddress, option.ForceSingleClient = []string{address}, true
		c, err := rueidis.NewClient(option)
		require.NoError(t, err)
		t.Cleanup(c.Close)
		return c
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var all sync.WaitGroup
	var counters []*monotonicKey
	var cachers []*cachingReader
	prefix, seed := newPrefix(), seeds.Pick(t)
	for i := range 60 {
		counters = append(counters, &monotonicKey{key: fmt.Sprint(prefix, i)})
	}
	for i, address := range plain.addresses() {
		writer := connect(address, rueidis.ClientOption{DisableCache: true})
		for n := i; n < len(counters); n += 3 {
			all.Go(func() { counters[n].incrementLoop(ctx, writer, rand.New(rand.NewPCG(seed, uint64(n)))) })
		}
		c := &cachingReader{client: connect(address, rueidis.ClientOption{})}
		cachers = append(cachers, c)
		all.Go(func() { c.run(ctx, counters, rand.New(rand.NewPCG(seed, uint64(len(counters)+i)))) })
	}
	for i, n := range nodes.Status(t.Context()).Nodes {
		cachers[i].setFrozen(true)
		require.NoError(t, syscall.Kill(n.PID, syscall.SIGSTOP))
		time.Sleep(downtime) // long enough for other nodes to take over
		require.NoError(t, syscall.Kill(n.PID, syscall.SIGCONT))
		time.Sleep(tracking.Bound)
		cachers[i].setFrozen(false)
	}
	restartAllNodes(t, syscall.SIGKILL)
	stop()
	all.Wait()
	awaitLeaders(t)
	for i, c := range cachers {
		t.Logf("client of node %d: %d reads, %d from its cache", i+1, c.reads, c.hits)
		require.Empty(t, c.staleReads)
		require.Greater(t, c.hits, c.reads/2)
	}
}
