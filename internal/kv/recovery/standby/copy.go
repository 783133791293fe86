package standby

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/units"
)

// pieceBytes is about how much of a snapshot one step carries.
const pieceBytes = 2 * standbysteps.BlockBytes

// copier moves a standby that cannot use the log to the point of a snapshot. It takes the same rounds as a follower, with entries that
// empty each partition, repeat the primary's splits and merges, and load the snapshot.
type copier struct {
	overflow
	seed            *Seed
	current, target *Point
	state           copyState
	entries         map[uint32]uint64 // the number of entries of each partition
	read            uint64            // bytes of the snapshot
	hasSpace        bool              // the volumes can hold the copy in place of the old data
}

// takeCopy works in phaseStandby, when the standby needs a new copy of the primary.
func (s *session) takeCopy(ctx context.Context) error {
	s.update(func() { s.copyDue = false })
	finder := copyFinder{session: s}
	defer finder.close()
	seed, err := finder.find(ctx)
	if err == nil {
		err = newCopier(s, seed).run(ctx)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	s.update(func() { s.backupRequest = finder.request })
	if errors.As(err, new(*problem)) {
		return err
	}
	return &problem{reason: cluster.StandbyTooFarBehind, isCostly: seed != nil, message: fmt.Sprintf(
		"this standby needs a new copy of the primary, and keeps trying to take one: %v", err)}
}

// endCopy records that all partitions have loaded a copy.
func (s *session) endCopy(ctx context.Context) error {
	s.update(func() {
		s.problem, s.stuckSince, s.backupRequest, s.advanced, s.isAtCopy = nil, time.Time{}, Request{}, time.Now(), true
	})
	s.opts.Logger.Info("the new copy of the primary is complete", "point", formatTime(s.view().record.Point.Time))
	return s.change(ctx, func(r *record) { r.Copy = nil })
}

func newCopier(s *session, seed *Seed) *copier {
	r := s.view().record
	c := &copier{overflow: overflow{session: s}, seed: seed, current: r.Point, entries: map[uint32]uint64{}}
	if c.state.Replaces = r.pointTime(); r.Copy != nil {
		c.state.Number = r.Copy.Number + 1
	}
	c.target = pointOf(seed.manifest, r.Point.Timeline)
	c.hasSpace = s.host.HasSpace(s.growth(c.current, c.target))
	c.target.Standby, c.target.HasFollow = r.Point.Standby, r.Point.HasFollow
	c.target.MaxLossSeconds, c.target.LogSeconds = r.Point.MaxLossSeconds, r.Point.LogSeconds
	return c
}

func (c *copier) run(ctx context.Context) error {
	if err := c.checkMemory(ctx, c.current, c.target); err != nil {
		return err
	}
	c.opts.Logger.Warn("taking a new copy of the primary", "snapshot", c.seed.manifest.Name, "bytes", c.target.Bytes)
	c.showProgress()
	if err := c.stageReshapes(ctx); err != nil {
		return err
	}
	for _, p := range c.target.slotMap().InOrder() {
		if err := c.stageSnapshot(ctx, p); err != nil {
			return fmt.Errorf("partition %d: %w", p, err)
		}
	}
	c.state.IsStaged = true
	return c.executeStaged(ctx) // the next alignToPoint ends the copy
}

func (c *copier) showProgress() {
	p := problemf(cluster.StandbyCopying, "this standby could not continue from the primary's log, and is taking a new copy: "+
		"%s of about %s", units.Bytes(min(c.read, c.target.Bytes)), units.Bytes(c.target.Bytes))
	c.update(func() { c.problem = p })
}

// stageReshapes stages the entries that give the standby the partitions of the target, without keys.
func (c *copier) stageReshapes(ctx context.Context) error {
	history := reshapesBetween(c.current, c.target)
	if err := c.arrange(ctx, c.plan(c.target, history.first, nil), true); err != nil {
		return err
	}
	for _, p := range slices.Sorted(maps.Keys(history.entries)) {
		if err := c.stageEntries(ctx, p, history.entries[p]...); err != nil {
			return err
		}
	}
	return nil
}

func (c *copier) stageSnapshot(ctx context.Context, p uint32) error {
	snapshot, err := c.seed.open(ctx, p)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	counted := backup.WithProgress(snapshot, func(bytes int) error {
		c.read += uint64(bytes)
		return ctx.Err()
	})
	err = store.DivideSnapshot(counted, pieceBytes, func(piece []byte) error {
		if c.showProgress(); c.isDue() {
			if err := c.overflowIfItFits(ctx); err != nil {
				return err
			}
		}
		return c.stageEntries(ctx, p, standbysteps.PieceEntry(piece))
	})
	if err != nil {
		return err
	}
	return c.stageEntries(ctx, p, standbysteps.TimeEntry(int64(c.seed.Newest(p))))
}

// overflowIfItFits gives up the standby's old data, unless the copy would not fit on the volumes even then.
func (c *copier) overflowIfItFits(ctx context.Context) error {
	if r := c.view().record; !r.isBetweenPoints() && !c.hasSpace {
		return errNoSpaceForData
	}
	return c.executeStaged(ctx)
}

func (c *copier) stageEntries(ctx context.Context, p uint32, entries ...[]byte) error {
	var b block
	for _, entry := range entries {
		c.entries[p]++
		b.last = standbysteps.CopyIndex(c.state.Number) + c.entries[p]
		b.data = standbysteps.AppendEntry(b.data, b.last, entry)
	}
	return c.stage(ctx, c.target.carrier(p, c.current), p, b)
}

func (c *copier) executeStaged(ctx context.Context) error {
	if err := c.hold(ctx, c.current.slotMap().InOrder()); err != nil {
		return err
	}
	c.current = c.target
	return c.execute(ctx, c.target, func(r *record) { r.Point, r.Ahead, r.Copy = c.target, nil, new(c.state) })
}
