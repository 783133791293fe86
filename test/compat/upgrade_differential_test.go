package compat

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/redistest"
	"github.com/ringkv/ringkv/test/seeds"
)

// incrementAll adds to all its keys, and fails if they differ afterwards.
const incrementAll = `local n = redis.call('INCRBY', KEYS[1], ARGV[1])
	for i = 2, #KEYS do if redis.call('INCRBY', KEYS[i], ARGV[1]) ~= n then return redis.error_reply('the keys differ') end end
	return n`

// Replies match Redis and cross-partition scripts are atomic with each mix of old and new nodes, and across the change of format.
func TestRepliesMatchRedisDuringRollingUpgrade(t *testing.T) {
	t.Parallel()
	u := startReleased(t, oldestRolling, func(o *localcluster.Options) { o.CompactionOperations = 500 })
	seed, redis, addresses := seeds.Pick(t), redistest.Start(t), u.addresses()
	running, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	var compared, incremented atomic.Int64
	var counters []*counter
	for i := range addresses {
		name, nearestFirst := strconv.Itoa(i), slices.Concat(addresses[i:], addresses[:i])
		all.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 4*waitTimeout)
			defer cancel()
			c := newComparison(name, nearestFirst, redis, rand.New(rand.NewPCG(seed, uint64(i))))
			for running.Err() == nil && assert.NoError(t, c.step(ctx)) {
				if compared.Add(1)%50 == 0 {
					c.ours.disconnect("") // to use the upgraded nodes too
				}
			}
			assert.NoError(t, c.finish(ctx))
		})
		c := &counter{
			command: []string{"EVAL", incrementAll, "4", "a" + name, "b" + name, "c" + name, "d" + name}, read: []string{"GET", "d" + name},
		}
		c.addresses, counters = nearestFirst, append(counters, c)
		all.Go(func() {
			c.run(running, func() {
				incremented.Add(1)
				c.disconnect("")
			})
		})
	}
	awaitProgress := func() {
		replies, increments := compared.Load()+1000, incremented.Load()+50
		require.Eventually(t, func() bool { return compared.Load() > replies && incremented.Load() > increments },
			waitTimeout, 10*time.Millisecond)
	}
	hasNewFormat := func() bool { return writesLatestFormat(t, addresses...) }
	stopComparing := u.keepComparing(t)
	awaitProgress()
	u.afterRestart = func() {
		awaitProgress()
		if u.old.Load() > 0 {
			require.False(t, hasNewFormat(), "the format was used before all members supported it")
		}
	}
	u.roll(t)
	require.Eventually(t, hasNewFormat, waitTimeout, 20*time.Millisecond, "the format was not raised")
	awaitProgress()
	stop()
	all.Wait()
	stopComparing()
	for _, c := range counters {
		c.check(t)
		require.Empty(t, c.refused)
	}
}
