package standby

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/semaphore"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/units"
)

const (
	// safeStagingBytes is how much even full nodes can stage: it is the least that they keep for the requests of clients.
	safeStagingBytes = 16 << 20
	// A larger round has at most stagingWindow bytes on their way to the partitions, or else a single block.
	stagingWindow = 4 << 20
)

// staging is the first round on the way to a point: it moves entries from the backlog to the partitions, and makes their reads wait.
type staging struct {
	overflow
	target *Point
	bytes  int
	// mayOverflow is set if the partitions may execute entries before all are staged.
	mayOverflow bool
	// pending is indexed by the partition that stores the entries. For a partition that does not exist yet, that is an ancestor.
	pending   map[uint32][]pending
	unchanged map[uint32]bool // the partitions that are at the target already
}

// pending is the entries of a partition that lead to the target.
type pending struct {
	owner   uint32
	entries *entryQueue
	through uint64
}

func newStaging(session *session, b *backlog, current, target *Point) *staging {
	s := &staging{
		overflow: overflow{session: session}, target: target, bytes: b.bytesUpTo(target), pending: map[uint32][]pending{},
		unchanged: map[uint32]bool{},
	}
	// After an interruption, the standby reads the log again, so no partition may have split or merged.
	v := s.view()
	s.mayOverflow = v.record.Ahead != nil ||
		(s.bytes > safeStagingBytes && !v.failover && len(b.firstReshapes(current, target)) == 0 && s.host.HasSpace(s.growth(current, target)))
	for p := range uint32(len(target.Partitions)) {
		if current.isMerged(p) {
			continue
		}
		carrier := target.carrier(p, current)
		if c := (pending{p, &b.of(p).entryQueue, through(target, p)}); c.remains() {
			s.pending[carrier] = append(s.pending[carrier], c)
		} else if carrier == p {
			s.unchanged[p] = true
		}
	}
	return s
}

func (c pending) remains() bool { return c.entries.has(c.through) }

func (s *staging) run(ctx context.Context) error {
	carriers := slices.Collect(maps.Keys(s.pending))
	if s.bytes <= safeStagingBytes {
		return each(carriers, func(p uint32) error { return s.stageSmall(ctx, p) })
	}
	// This takes long and may fail, so reads wait only afterwards.
	window := semaphore.NewWeighted(stagingWindow)
	for {
		if err := each(carriers, func(p uint32) error { return s.stageLarge(ctx, p, window) }); err != nil {
			return err
		}
		if err := s.hold(ctx, carriers); err != nil {
			return err
		}
		if !slices.ContainsFunc(carriers, func(p uint32) bool { return slices.ContainsFunc(s.pending[p], pending.remains) }) {
			return nil
		}
		if err := s.execute(ctx, s.target, func(r *record) { r.Ahead = s.target }); err != nil {
			return err
		}
	}
}

// stageSmall stores the entries that a partition carries. With the last block, its reads begin to wait.
func (s *staging) stageSmall(ctx context.Context, partition uint32) error {
	all := s.pending[partition]
	for _, c := range all {
		for c.remains() {
			b, err := c.entries.take(c.through)
			if err != nil {
				return err
			}
			step := standbysteps.Step{Op: standbysteps.Stage, Partition: partition, Owner: c.owner, Index: b.last}
			step.Hold = !slices.ContainsFunc(all, pending.remains)
			if _, err := s.step(ctx, step, b.data); err != nil {
				return err
			}
		}
	}
	return nil
}

// stageLarge is like stageSmall for a round that may not fit. Reads continue. It stops early if the staged entries must be executed.
func (s *staging) stageLarge(ctx context.Context, partition uint32, window *semaphore.Weighted) error {
	for _, c := range s.pending[partition] {
		for c.remains() {
			if s.mayOverflow && s.isDue() {
				return nil
			}
			if err := s.stageIfItFits(ctx, partition, c, window); err != nil {
				return err
			}
		}
	}
	return nil
}

// stageIfItFits stores the next block of c. It reads the block only when the window and the nodes have room for it.
func (s *staging) stageIfItFits(ctx context.Context, partition uint32, c pending, window *semaphore.Weighted) error {
	size := int64(c.entries.nextBytes(c.through))
	if err := window.Acquire(ctx, min(size, stagingWindow)); err != nil {
		return err
	}
	defer window.Release(min(size, stagingWindow))
	switch {
	case size > safeStagingBytes && !s.host.MayStage(size):
		return problemf(cluster.StandbyNotEnoughRoom, "this standby has no memory for a write of %s that the primary accepted just before "+
			"%s: give its nodes as much memory as the primary's", units.Bytes(uint64(size)), formatTime(s.target.Time)).needsCopy(atOnce)
	case !s.mayOverflow && s.staged.Load() > safeStagingBytes && !s.host.HasSpace(size):
		return problemf(cluster.StandbyNotEnoughRoom, "this standby has no disk space for the %s that the primary wrote just before %s: "+
			"enlarge its volumes", units.Bytes(uint64(s.bytes)), formatTime(s.target.Time)).needsCopy(atOnce)
	}
	b, err := c.entries.take(c.through)
	if err != nil {
		return err
	}
	return s.stage(ctx, partition, c.owner, b)
}
