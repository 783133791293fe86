//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// maxPause is what one half failure may cost a call.
const maxPause = 3 * time.Second

// halfFailure is a fault that leaves every partition a healthy majority. a leads the first partition, and b is another node.
type halfFailure struct {
	name   string
	named  string // a reason or text that the health report must have
	inject func(c *chaos, a, b *machine) (end func())
}

func (f halfFailure) isNamedBy(found health.Finding) bool {
	return found.Reason == f.named || strings.Contains(found.Message, f.named)
}

var halfFailures = []halfFailure{
	{"one-way cut", health.NodesDisconnected, func(c *chaos, a, b *machine) func() { return c.network.dropFrom(b.number, a.number) }},
	{"cut", health.NodesDisconnected, func(c *chaos, a, b *machine) func() {
		there, back := c.network.dropFrom(b.number, a.number), c.network.dropFrom(a.number, b.number)
		return func() {
			there()
			back()
		}
	}},
	{"link that loses 40 %", health.NodesDisconnected, lossyLink(0.4)},
	{"link that loses 15 %", health.NodesDisconnected, lossyLink(0.15)},
	{"a twentieth of the CPU", "wait for a CPU", func(c *chaos, a, _ *machine) func() { return c.throttle(&a.process) }},
	{"hung disk", health.DisksSlow, func(c *chaos, _, _ *machine) func() {
		machines := c.currentMachines()
		disk := machines[slices.IndexFunc(machines, hasVolumeKind(volumeCrashFS))].disk
		disk.hang.Lock()
		return disk.hang.Unlock
	}},
	{"one-way cut while a node joins", health.NodesDisconnected, func(c *chaos, a, b *machine) func() {
		defer c.addNodeDuringFault()
		return c.network.dropFrom(a.number, b.number)
	}},
	{"a twentieth of the CPU while a node joins", "wait for a CPU", func(c *chaos, a, _ *machine) func() {
		defer c.addNodeDuringFault()
		return c.throttle(&a.process)
	}},
}

func (c *chaos) addNodeDuringFault() {
	if err := c.scaleUp(); err != nil {
		c.problem("%v", err)
	}
}

func lossyLink(share float64) func(c *chaos, a, b *machine) func() {
	return func(c *chaos, a, b *machine) func() { return c.network.dropSomeFrom(b.number, a.number, share) }
}

// throttle gives a process the CPU limit 50m. Stopping it with signals for 95 % of the time would leave it less than that, by as much as
// other processes compete for the rest.
func (c *chaos) throttle(p *process) (end func()) {
	g, err := newCPUCgroup(5 * time.Millisecond)
	if err != nil {
		c.problem("%v", err)
		return func() {}
	}
	p.mu.Lock()
	pid := p.cmd.Process.Pid
	p.mu.Unlock()
	if err := g.add(pid); err != nil {
		c.problem("%v", err)
	}
	return func() {
		if err := errors.Join(g.parent().add(pid), g.remove()); err != nil {
			c.problem("%v", err)
		}
	}
}

func TestEveryCallSucceedsBesideOneHalfFailure(t *testing.T) {
	if *budget == 0 {
		t.Skip("long-running: use make half-failures")
	}
	c := newChaos(t)
	require.Empty(t, c.caps.missingRequired(), "this test requires root, iproute2, iptables and FUSE")
	require.NoError(t, c.start(t.Context(), nodes-1, partitions))
	for _, f := range halfFailures {
		machines := c.currentMachines()
		a := c.leaderOf(0, machines[0])
		b := machines[(slices.Index(machines, a)+1)%len(machines)]
		stop := startProbers(t.Context(), machines)
		time.Sleep(time.Second)
		end := f.inject(c, a, b)
		isNamed := false
		for until := time.Now().Add(*budget / time.Duration(len(halfFailures))); time.Now().Before(until); time.Sleep(time.Second) {
			isNamed = isNamed || slices.ContainsFunc(c.findings(), f.isNamedBy)
		}
		end()
		isCleared := func() bool { return !slices.ContainsFunc(c.findings(), f.isNamedBy) }
		assert.Eventually(t, isCleared, time.Minute, time.Second, "%s is still reported", f.name)
		result := stop()
		c.logf("%s: %d calls, the slowest was %s with %v", f.name, result.calls, result.slowestCall, result.slowest.Round(time.Millisecond))
		assert.Empty(t, result.failures, f.name)
		assert.Less(t, result.slowest, maxPause, f.name)
		assert.True(t, isNamed, "%s was not reported as %s", f.name, f.named)
		require.NoError(t, c.awaitHealthy(t.Context()))
	}
	require.Empty(t, c.problems)
}

// findings returns what doctor would derive from the nodes' reports.
func (c *chaos) findings() []health.Finding {
	var o health.Observation
	var statuses []*cluster.NodeStatus
	for _, m := range c.currentMachines() {
		status, err := m.status()
		if err == nil {
			statuses = append(statuses, status)
		}
		o.Nodes = append(o.Nodes, health.Node{Name: m.name, Status: status})
	}
	o.BrokenLinks = cluster.BrokenLinks(statuses)
	return health.Check(o, health.Commands{})
}

// probeResult is what the probers have seen.
type probeResult struct {
	mu          sync.Mutex
	calls       int
	slowest     time.Duration
	slowestCall string
	failures    []string
}

// probes are calls on one partition, on all, and with keys that are not known in advance.
func probes(name string) [][]any {
	mset := []any{"MSET"}
	for i := range partitions {
		mset = append(mset, fmt.Sprint("shared-", i), name)
	}
	return [][]any{
		{"INCR", name}, {"GET", name}, mset, {"MGET", "shared-0", "shared-1", "shared-2"}, {"PUBLISH", "news", name},
		{"EVAL", "return redis.call('INCR', ARGV[1] .. '-a') + redis.call('INCR', ARGV[1] .. '-b')", 0, name},
	}
}

// startProbers repeats each probe on each machine, with a client that does not retry, until stop is called.
func startProbers(ctx context.Context, machines []*machine) (stop func() *probeResult) {
	running, cancel := context.WithCancel(ctx)
	result := new(probeResult)
	var probers sync.WaitGroup
	for _, m := range machines {
		for _, args := range probes(m.name) {
			probers.Go(func() {
				client := redis.NewClient(&redis.Options{Addr: m.addrs.RESP, MaxRetries: -1, ReadTimeout: 2 * maxPause})
				defer client.Close()
				for ; running.Err() == nil; time.Sleep(50 * time.Millisecond) {
					began := time.Now()
					err := client.Do(ctx, args...).Err()
					result.add(fmt.Sprint(args[0], " on ", m.name), time.Since(began), err)
				}
			})
		}
	}
	return func() *probeResult {
		cancel()
		probers.Wait()
		return result
	}
}

func (r *probeResult) add(what string, took time.Duration, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls++
	if took > r.slowest {
		r.slowest, r.slowestCall = took, what
	}
	if err != nil && !errors.Is(err, redis.Nil) {
		r.failures = append(r.failures, fmt.Sprintf("%s after %v: %v", what, took, err))
	}
}
