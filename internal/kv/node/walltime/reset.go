package walltime

import (
	"context"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

var _ cluster.TimeAdmin = (*Clock)(nil)

// ResetTime implements cluster.TimeAdmin.
func (c *Clock) ResetTime(ctx context.Context, req cluster.ResetTime) error {
	if err := c.config.Router.CheckClusterID(req.ClusterID); err != nil {
		return err
	}
	r, rt := c.config.Replicas.Get(req.Partition), c.config.Runtime
	switch {
	case r == nil:
		return fmt.Errorf("partition %d: %w", req.Partition, cluster.ErrNotFound)
	case c.state.Load().source == held:
		return fmt.Errorf("the clock of node %s has just stepped, and is not in use yet: %w", rt.Name, cluster.ErrConflict)
	}
	result := make(chan error, 1)
	c.config.Replicas.Post(r, func() { r.ResetTime(func(err error) { result <- err }) })
	for len(result) == 0 && !rt.IsStopping() {
		if err := rt.Sleep(ctx, rt.Timing.Tick/5); err != nil {
			return err
		}
	}
	if len(result) == 0 {
		return fmt.Errorf("node %s is stopping: %w", rt.Name, cluster.ErrNotLeader)
	}
	return <-result
}
