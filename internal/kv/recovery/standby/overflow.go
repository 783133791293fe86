package standby

import (
	"context"
	"strings"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/tasks"
)

// maxStepAttempts is how often a large round tries a step. Giving up would waste all that it has staged.
const maxStepAttempts = 10

// overflow stages a round that may not fit on the volumes. When they are full, the partitions execute what they have, and the standby
// is between two points until the round ends: its reads wait, and it cannot be promoted. stage and isDue are safe for concurrent use.
type overflow struct {
	*session
	staged atomic.Int64 // bytes that are not executed yet
}

// stage stores a block of the partition owner in the partition carrier.
func (o *overflow) stage(ctx context.Context, carrier, owner uint32, b block) error {
	o.staged.Add(int64(len(b.data)))
	return insist(ctx, func() error {
		_, err := o.step(ctx, standbysteps.Step{Op: standbysteps.Stage, Partition: carrier, Owner: owner, Index: b.last}, b.data)
		return err
	})
}

// isDue reports whether the staged entries should be executed before there are more. The volumes must also hold the result.
func (o *overflow) isDue() bool {
	staged, r := o.staged.Load(), o.view().record
	return staged > stagingWindow && (r.isBetweenPoints() || !o.host.HasSpace(staged))
}

// hold makes the reads of partitions wait.
func (o *overflow) hold(ctx context.Context, partitions []uint32) error {
	return each(partitions, func(p uint32) error {
		return insist(ctx, func() error {
			_, err := o.step(ctx, standbysteps.Step{Op: standbysteps.Stage, Partition: p, Hold: true}, nil)
			return err
		})
	})
}

// execute changes the record, and then executes the staged entries that lead to target. The partitions that change must be held.
func (o *overflow) execute(ctx context.Context, target *Point, edit func(*record)) error {
	if err := insist(ctx, func() error { return o.change(ctx, edit) }); err != nil {
		return err
	}
	o.staged.Store(0)
	return insist(ctx, func() error { return o.reach(ctx, target, map[uint32]bool{}) })
}

// insist repeats steps that have failed, as during an election or while a volume makes room.
func insist(ctx context.Context, take func() error) error {
	for attempt := 1; ; attempt++ {
		err := take()
		isFinal := err == nil || attempt == maxStepAttempts || strings.Contains(err.Error(), standbysteps.ErrOutdated)
		if isFinal || tasks.Sleep(ctx, retryDelay) != nil {
			return err
		}
	}
}
