//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

const (
	evictionGroup = "eviction"
	percentMisses = "%"
	// cacheValueBytes is the size of the cached values.
	cacheValueBytes = 1000
	// A trace is sent in pipelines of traceDepth reads, each followed by the writes for its misses.
	traceDepth = 1000
	// For each MiB of memory, a trace has this many keys and requests. A MiB holds about a tenth of those keys.
	traceKeysPerMiB, traceRequestsPerMiB = 9375, 46875
)

// trace is a sequence of keys that an application reads through a cache.
type trace struct {
	name string
	// start returns a function that yields the key of each request. keys is the size of the key set.
	start func(random *rand.Rand, keys int) func(request int) int
}

var traces = []trace{
	{"Zipf", func(random *rand.Rand, keys int) func(int) int {
		draw := zipf(random, keys)
		return func(int) int { return draw() }
	}},
	{"Zipf with 30% one-off keys", func(random *rand.Rand, keys int) func(int) int {
		draw := zipf(random, keys)
		return func(request int) int {
			if random.IntN(10) < 3 {
				return keys + request
			}
			return draw()
		}
	}},
	{"Zipf with changing popular keys", func(random *rand.Rand, keys int) func(int) int {
		draw := zipf(random, keys)
		return func(request int) int { return request/keys*keys + draw() }
	}},
	{"Recently added keys", func(random *rand.Rand, keys int) func(int) int {
		newest := 0
		return func(int) int {
			if random.IntN(4) == 0 {
				newest++
				return newest
			}
			return newest - random.IntN(min(newest+1, keys/20))
		}
	}},
}

// zipf returns a function that draws from a Zipf distribution with exponent 0.99, which rand.Zipf does not allow.
func zipf(random *rand.Rand, keys int) func() int {
	cumulative, sum := make([]float64, keys), 0.0
	for i := range cumulative {
		sum += math.Pow(float64(i+1), -0.99)
		cumulative[i] = sum
	}
	return func() int {
		i, _ := slices.BinarySearch(cumulative, random.Float64()*sum)
		return i
	}
}

// The policies that the traces are replayed with.
const (
	lfu = "allkeys-lfu"
	lru = "allkeys-lru"
)

// measureEviction measures the miss ratios of ringkv and Redis with the same memory limit. The traces are deterministic, so there
// is one round.
func measureEviction(ctx context.Context, r *run) error {
	c := newSampleSet(evictionGroup)
	ours, err := r.startRingkv(ctx, 1, 1, 0)
	if err != nil {
		return err
	}
	defer ours.stop()
	redis, err := r.startEmptyRedis(ctx, "no")
	if err != nil {
		return err
	}
	defer redis.stop()
	if err := send(ctx, redis, "CONFIG", "SET", "appendonly", "no"); err != nil {
		return err
	}
	for _, t := range traces {
		work := t.name + ", " + lfu
		misses, err := r.missRatio(ctx, ours, lfu, t)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", ringkv, work, err)
		}
		c.record(ringkv, work, percentMisses, misses)
		for _, policy := range []string{lfu, lru} {
			peer := "Redis, " + policy
			if misses, err = r.missRatio(ctx, redis, policy, t); err != nil {
				return fmt.Errorf("%s, %s: %w", peer, t.name, err)
			}
			c.record(peer, t.name, percentMisses, misses)
			c.addRow(r.results, comparison{Work: work, Unit: percentMisses, Peer: peer}, t.name)
		}
	}
	return nil
}

// makeCache gives a server the memory limit of the run, and an eviction policy.
func (r *run) makeCache(ctx context.Context, s server, policy string) error {
	return send(ctx, s, "CONFIG", "SET", "maxmemory", strconv.Itoa(r.cacheMiB<<20), "maxmemory-policy", policy)
}

// missRatio empties a server and replays a trace against it.
func (r *run) missRatio(ctx context.Context, s server, policy string, t trace) (float64, error) {
	if err := errors.Join(send(ctx, s, "FLUSHALL", "SYNC"), r.makeCache(ctx, s, policy)); err != nil {
		return 0, err
	}
	conn, err := respclient.Dial(ctx, s.addresses()[0])
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return replayTrace(ctx, conn, t.start(rand.New(rand.NewPCG(1, 2)), r.cacheMiB*traceKeysPerMiB), r.cacheMiB*traceRequestsPerMiB)
}

// replayTrace reads each key, and sets it after a miss. It returns the misses in percent, without the first fifth of the trace.
func replayTrace(ctx context.Context, conn *respclient.Conn, next func(request int) int, requests int) (float64, error) {
	var pipeline []byte
	var reply respclient.Reply
	value, keys, counted, misses := make([]byte, cacheValueBytes), make([][]byte, traceDepth), 0, 0
	exchange := func(commands int, each func(i int)) error {
		if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			return err
		}
		err := conn.Write(pipeline)
		pipeline = pipeline[:0]
		for i := 0; i < commands && err == nil; i++ {
			if err = conn.Read(&reply); err == nil {
				each(i)
				err = reply.Err()
			}
		}
		return err
	}
	for from := 0; from < requests && ctx.Err() == nil; from += traceDepth {
		for i := range keys {
			keys[i] = fmt.Appendf(keys[i][:0], "key:%012d", next(from+i))
			pipeline = respclient.AppendCommand(pipeline, []byte("GET"), keys[i])
		}
		missed := map[string]bool{} // without the pipeline, a second read of the key would hit
		err := exchange(traceDepth, func(i int) {
			if reply.Null && !missed[string(keys[i])] {
				missed[string(keys[i])] = true
				pipeline = respclient.AppendCommand(pipeline, []byte("SET"), keys[i], value)
			}
		})
		if err == nil {
			err = exchange(len(missed), func(int) {})
		}
		if err != nil {
			return 0, err
		}
		if from >= requests/5 {
			counted, misses = counted+traceDepth, misses+len(missed)
		}
	}
	return 100 * float64(misses) / float64(counted), ctx.Err()
}
