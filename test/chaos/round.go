//go:build linux

package chaos

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// roundLength is how long faults are injected before the cluster is allowed to recover.
const roundLength = 40 * time.Second

// round injects one schedule of faults, undoes them, and waits for the cluster to recover. In a soak test it then
// measures resource usage. It reports whether the run can continue.
func (c *chaos) round(ctx context.Context, number int) bool {
	c.logf("ROUND %d", number)
	start := time.Now()
	end := start.Add(roundLength)
	var all sync.WaitGroup
	for _, f := range schedule(c.seed, number, roundLength, c.caps, c.soak != nil, c.pendingKinds()) {
		time.Sleep(time.Until(start.Add(f.at)))
		machines := c.currentMachines()
		m := machines[f.machine%len(machines)]
		all.Go(func() { c.inject(f, m, end) })
	}
	all.Wait()
	healed := time.Now()
	if err := c.awaitHealthy(ctx); err != nil {
		c.problem("%v", err)
		return false
	}
	for _, m := range c.currentMachines() {
		m.corrupted.Store(false)
		m.failing.Store(false)
		m.filled.Store(false)
	}
	if err := c.mixed.Check(ctx); err != nil {
		c.problem("%v", err)
		return false
	}
	c.compareReplicas(ctx)
	if c.soak != nil {
		if err := c.soak.endRound(ctx); err != nil {
			c.problem("%v", err)
			return false
		}
	}
	c.logf("healthy %.1f s after the last fault", time.Since(healed).Seconds())
	return true
}

// inject injects a fault and undoes it after its duration or at end, whichever comes first.
func (c *chaos) inject(f fault, m *machine, end time.Time) {
	from := c.now()
	c.logf("FAULT %s, %s, for %v", f.kind.name, m.name, f.duration)
	until := time.Now().Add(f.duration)
	if end.Before(until) {
		until = end
	}
	err := f.kind.inject(c, f, m, func() { time.Sleep(time.Until(until)) })
	switch {
	case errors.Is(err, errNotApplicable):
		c.logf("%s, %s: no target was available", f.kind.name, m.name)
		return
	case err != nil:
		c.problem("%s, %s: %v", f.kind.name, m.name, err)
	}
	c.count(f.kind.name)
	c.load.Outages.RecordFault(f.kind.name, from, c.now())
}

// status fetches the node's status, with a timeout short enough not to delay a fault.
func (m *machine) status() (*cluster.NodeStatus, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return m.admin.Status(ctx)
}
