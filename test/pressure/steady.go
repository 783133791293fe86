package pressure

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// activity is a kind of client. None adds more than a few percent to the live data, so no request may be rejected.
type activity struct {
	name string
	next func(l *Load, random *rand.Rand) [][]string
}

var (
	overwrites   = activity{"an overwrite", (*Load).overwrites}
	expiry       = activity{"a write of an expiring key", (*Load).expiringWrites}
	largeReplies = activity{"a read of 16 MB", func(l *Load, random *rand.Rand) [][]string { return l.reads(random, random.IntN(3), 160) }}
)

// overwrites vary the lengths a little, so that values cannot simply be replaced in place.
func (l *Load) overwrites(random *rand.Rand) (commands [][]string) {
	for range 64 {
		i := random.IntN(l.keys)
		commands = append(commands, set(i, valueSize(i)-random.IntN(valueSize(i)/20)))
	}
	return commands
}

// expiringWrites imitate a rate limiter or a cache: many small keys that nothing reads or deletes.
func (l *Load) expiringWrites(*rand.Rand) (commands [][]string) {
	for range 500 {
		commands = append(commands, []string{"SET", "expiring" + strconv.FormatInt(l.expiring.Add(1), 10), padding[:200], "PX", "100"})
	}
	return commands
}

// The ways to ask for many values at once.
const (
	byMGET = iota
	byMULTI
	byPipeline
)

// reads asks for n of the largest values.
func (l *Load) reads(random *rand.Rand, way, n int) (commands [][]string) {
	mget := []string{"MGET"}
	for range n {
		k := key((1+random.IntN(l.keys/len(valueSizes)))*len(valueSizes) - 1)
		mget, commands = append(mget, k), append(commands, []string{"GET", k})
	}
	switch way {
	case byMGET:
		return [][]string{mget}
	case byMULTI:
		return append(append([][]string{{"MULTI"}}, commands...), []string{"EXEC"})
	}
	return commands
}

// Overwrite overwrites keys for d. On a slow machine it continues until it has produced garbage equal to half the live
// data.
func (l *Load) Overwrite(ctx context.Context, d time.Duration) {
	l.sustain(ctx, d, l.live/2, overwrites)
}

// Strain adds expiring keys and large replies to the overwrites, for d.
func (l *Load) Strain(ctx context.Context, d time.Duration) {
	l.sustain(ctx, d, 0, overwrites, expiry, largeReplies)
}

// sustain runs one client per activity and node until d has elapsed and the given number of bytes is written. No
// request may be rejected.
func (l *Load) sustain(ctx context.Context, d time.Duration, bytes int64, activities ...activity) {
	succeeded, transient := l.succeeded.Load(), l.transient.Load()
	var all sync.WaitGroup
	end, enough := time.Now().Add(d), l.written.Load()+bytes
	var stopped atomic.Bool // set when a problem is found
	for _, address := range l.cluster.Addresses {
		for _, a := range activities {
			random := rand.New(rand.NewPCG(l.random.Uint64(), 0))
			all.Go(func() {
				c := client{load: l, address: address}
				defer c.close()
				for ctx.Err() == nil && !stopped.Load() && (time.Now().Before(end) || l.written.Load() < enough) {
					r, ok := l.attempt(ctx, &c, a.name, a.next(l, random))
					if r.refusal != "" {
						l.problem(a.name+" was refused", r.refusal)
					}
					if !ok || r.refusal != "" {
						stopped.Store(true)
					}
				}
			})
		}
	}
	all.Wait()
	// Timing out many requests is as bad as rejecting them.
	if succeeded, transient = l.succeeded.Load()-succeeded, l.transient.Load()-transient; transient > succeeded/4 {
		l.problem("the cluster hardly serves", fmt.Sprintf("%d commands failed transiently, and %d succeeded", transient, succeeded))
	}
}

// RequestHugeReplies reads as much data as the smallest node's memory limit from each node, by MGET, MULTI and
// pipeline. A single reply of that size may be rejected with an error. The pipeline must succeed, because its replies
// can be streamed.
func (l *Load) RequestHugeReplies(ctx context.Context) {
	for way, name := range []string{byMGET: "a huge MGET", byMULTI: "a huge MULTI", byPipeline: "a huge pipeline"} {
		for _, address := range l.cluster.Addresses {
			c := client{load: l, address: address}
			r, _ := l.attempt(ctx, &c, name, l.reads(l.random, way, int(l.cluster.MemoryLimit)/len(padding)))
			if way == byPipeline && r.refusal != "" {
				l.problem(name+" was refused", r.refusal)
			}
			c.close()
		}
	}
}

// attempt sends commands, and reports lost connections and wrong values.
func (l *Load) attempt(ctx context.Context, c *client, name string, commands [][]string) (r result, ok bool) {
	r, err := c.do(ctx, commands)
	if err != nil {
		l.problem(name+" got no answer", fmt.Sprintf("%s: %v", c.address, err))
	}
	if r.damaged != "" {
		l.problem("a value is missing or wrong", r.damaged)
	}
	return r, err == nil
}
