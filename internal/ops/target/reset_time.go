package target

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// resetRetries says how long ResetTime continues without finishing a partition, as during an election.
var resetRetries = retry.Schedule{Delay: 200 * time.Millisecond, Timeout: 15 * time.Second}

// ResetTime takes the time of every partition back from the future. It calls progress before each.
func ResetTime(ctx context.Context, t Target, progress func(done, total int)) error {
	if err := resetPartitions(ctx, t, progress); err != nil {
		return err
	}
	// Meanwhile, transactions have carried the time of the last partitions into keys of the first.
	return resetPartitions(ctx, t, func(_, total int) { progress(total, total) })
}

func resetPartitions(ctx context.Context, t Target, progress func(done, total int)) error {
	done := map[uint32]bool{}
	var failed error
	for attempt := range resetRetries.Attempts(ctx) {
		o, err := t.Observe(ctx) // again after a failure, because leaders change, and partitions split and merge
		if err != nil {
			return err
		}
		partitions := o.Partitions()
		for _, p := range partitions {
			if done[p.ID] {
				continue
			}
			progress(len(done), len(partitions))
			if err = resetPartition(ctx, t, o.ClusterID(), p); err != nil {
				break
			}
			done[p.ID] = true
			attempt.RestartTimeout()
		}
		switch {
		case err == nil:
			return nil
		case errors.Is(err, cluster.ErrInvalid):
			return fmt.Errorf("%w: %w", ErrRefused, trimSentinel(err))
		}
		failed = err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("%w; run the command again to continue", trimSentinel(failed))
}

func resetPartition(ctx context.Context, t Target, clusterID string, p Partition) error {
	if p.Leader == nil {
		return fmt.Errorf("partition %d has no leader: start the nodes that are down", p.ID)
	}
	return CallNode(ctx, t, p.Leader.Name, func(c *admin.Client) error {
		return c.ResetTime(ctx, cluster.ResetTime{ClusterID: clusterID, Partition: p.ID})
	})
}
