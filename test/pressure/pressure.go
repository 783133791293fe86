// Package pressure is a workload that fills a cluster and then keeps it near its limits with overwrites, expiring keys
// and large replies. It tracks the size of the live data using the manual's sizing rules, so it can tell a justified
// rejection from a false one. Every node must have a replica of every key.
package pressure

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Cluster describes the cluster under test.
type Cluster struct {
	Addresses []string // of the plain Redis ports
	// MemoryLimit is the smallest --memory-limit, and Volume the size of the smallest volume, in bytes.
	MemoryLimit, Volume int64
	// Problem is called for every violation, from any goroutine.
	Problem func(format string, args ...any)
}

// The sizing rules of docs/operate/size.md.
const (
	keyOverhead  = 50 // bytes
	volumeFactor = 3  // times the data
)

// Percentages of the memory limit. The sizing rule for memory is an estimate, so writes may be rejected a little early.
const (
	minRejectPercent   = 88
	maxAcceptPercent   = 108
	steadyStatePercent = 80
)

// valueSizes are the value sizes, assigned to keys in rotation. The largest is used for the large replies.
var valueSizes = [...]int{100, 100, 1000, 1000, 1000, 4000, 16_000, 100_000}

var padding = strings.Repeat("x", valueSizes[len(valueSizes)-1])

func key(i int) string { return "key" + strconv.Itoa(i) }

func valueSize(i int) int { return valueSizes[i%len(valueSizes)] }

// set returns a command that stores a value which begins with its key's name.
func set(i, size int) []string { return []string{"SET", key(i), key(i) + padding[:size-len(key(i))]} }

func footprint(i int) int64 { return int64(len(key(i)) + valueSize(i) + keyOverhead) }

// Load runs the clients and tracks the data that they have written. Its methods are the phases of a run and must be
// called one at a time.
type Load struct {
	cluster Cluster
	random  *rand.Rand
	keys    int   // the keys 0 to keys-1 exist
	live    int64 // their footprint

	succeeded, transient atomic.Int64 // commands
	written, read        atomic.Int64 // bytes
	expiring             atomic.Int64 // expiring keys written so far

	reported sync.Map // kinds of problem: each is reported once
}

// New returns a load for an empty cluster.
func New(cluster Cluster, random *rand.Rand) *Load { return &Load{cluster: cluster, random: random} }

func (l *Load) problem(kind, detail string) {
	if _, again := l.reported.LoadOrStore(kind, true); !again {
		l.cluster.Problem("%s, with %d MiB of live data (%d %% of the memory limit): %s",
			kind, l.live>>20, 100*l.live/l.cluster.MemoryLimit, detail)
	}
}

// batchKeys is how many keys Fill and Shrink send at once: about 4 MiB.
const batchKeys = 256

// Fill adds keys until the cluster rejects one, which must happen close to a limit.
func (l *Load) Fill(ctx context.Context) error {
	for {
		var batch [][]string
		for i := l.keys; i < l.keys+batchKeys; i++ {
			batch = append(batch, set(i, valueSize(i)))
		}
		refusal, err := l.fanOut(ctx, batch)
		if err != nil {
			return fmt.Errorf("fill at %d MiB: %w", l.live>>20, err)
		}
		for range batchKeys { // even after a rejection: some may exist, and Shrink deletes them first
			l.live += footprint(l.keys)
			l.keys++
		}
		switch {
		case strings.HasPrefix(refusal, "OOM") && 100*l.live >= minRejectPercent*l.cluster.MemoryLimit,
			strings.HasPrefix(refusal, "DISKFULL") && volumeFactor*l.live >= l.cluster.Volume:
			return nil
		case refusal != "":
			l.problem("a new key was refused", refusal)
			return nil
		case 100*l.live > maxAcceptPercent*l.cluster.MemoryLimit, l.live > l.cluster.Volume:
			l.problem("writes are accepted beyond the limits of the smallest node", "no refusal")
			return nil
		}
	}
}

// recoveryTimeout is how long a full volume may take to accept writes after deletes, which free space only after a
// snapshot.
const recoveryTimeout = time.Minute

// Shrink deletes keys until the data fits the manual's sizing rules. Deletes must succeed on a full cluster and free
// space.
func (l *Load) Shrink(ctx context.Context) error {
	target := min(l.cluster.MemoryLimit*steadyStatePercent/100, l.cluster.Volume/volumeFactor*95/100)
	for first := true; first || l.live > target; first = false {
		var batch [][]string
		for range batchKeys {
			l.keys--
			l.live -= footprint(l.keys)
			batch = append(batch, []string{"DEL", key(l.keys)})
		}
		if refusal, err := l.fanOut(ctx, batch); err != nil {
			return fmt.Errorf("delete at %d MiB: %w", l.live>>20, err)
		} else if refusal != "" {
			return fmt.Errorf("a delete was refused: %s", refusal)
		}
	}
	for start := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		refusal, err := l.sendWithRetry(ctx, 0, [][]string{set(0, valueSize(0))})
		if err != nil || refusal == "" {
			return err
		}
		if time.Since(start) > recoveryTimeout {
			return fmt.Errorf("%v after deleting down to %d MiB, writes are still refused: %s", recoveryTimeout, l.live>>20, refusal)
		}
	}
}

// fanOut divides the commands among the nodes and sends them concurrently.
func (l *Load) fanOut(ctx context.Context, commands [][]string) (refusal string, err error) {
	nodes := len(l.cluster.Addresses)
	refusals, failures := make([]string, nodes), make([]error, nodes)
	var all sync.WaitGroup
	for i := range nodes {
		all.Go(func() {
			refusals[i], failures[i] = l.sendWithRetry(ctx, i, commands[i*len(commands)/nodes:(i+1)*len(commands)/nodes])
		})
	}
	all.Wait()
	return cmp.Or(refusals...), cmp.Or(failures...)
}

// sendWithRetry resends idempotent commands until none fails transiently, and returns the first rejection among the
// replies.
func (l *Load) sendWithRetry(ctx context.Context, turn int, commands [][]string) (refusal string, err error) {
	for start := time.Now(); ctx.Err() == nil && time.Since(start) < requestTimeout; turn++ {
		c := client{load: l, address: l.cluster.Addresses[turn%len(l.cluster.Addresses)]}
		var r result
		r, err = c.do(ctx, commands)
		c.close()
		if err == nil && r.transient == "" {
			return r.refusal, nil
		}
		if err == nil {
			err = fmt.Errorf("%s answers %s", c.address, r.transient)
		}
		time.Sleep(100 * time.Millisecond)
	}
	return "", cmp.Or(err, ctx.Err())
}

// String summarizes the load so far.
func (l *Load) String() string {
	return fmt.Sprintf("%d MiB live; %d MiB written, %d MiB read, %d expiring keys; %d commands succeeded, %d failed transiently",
		l.live>>20, l.written.Load()>>20, l.read.Load()>>20, l.expiring.Load(), l.succeeded.Load(), l.transient.Load())
}
