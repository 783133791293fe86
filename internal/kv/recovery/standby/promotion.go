package standby

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/tasks"
)

// revisionJump is how far the revisions rise in a failover, so that no version of a lost write is used again for another value.
const revisionJump = 1 << 40

// beginPromotion decides that the cluster is the primary of the next timeline, starting at the record's point. t has the
// fields Previous, Failover and LogDamage.
func (s *session) beginPromotion(ctx context.Context, t Timeline, isUrgent bool) error {
	look, cancel := withOptionalBucket(ctx, isUrgent)
	defer cancel()
	if b, _ := s.openMailbox(new(lazyBucket)); b != nil {
		_ = s.readTimelines(look, b) // without the bucket, the clusters settle a conflict later
	}
	if v := s.view(); v.isOvertaken() {
		return errInterrupted
	}
	if t.Primary = s.clusterID; t.Failover {
		t.Definitions, _ = s.host.Definitions() // they only serve a report, which must not stop a failover
	}
	return s.change(ctx, func(r *record) {
		t.Number, t.Fork = r.Timeline.Number+1, r.Point
		*r = record{Version: r.Version, Phase: phasePromoting, Timeline: t, Point: r.Point}
	})
}

// promote works in phasePromoting. All partitions are at the fork.
func (s *session) promote(ctx context.Context) error {
	t := s.view().record.Timeline
	if t.Start == nil {
		start, _, err := s.takePoint(ctx)
		if err != nil {
			return err
		}
		if t.Start = start; !slices.Equal(start.slotMap().InOrder(), t.Fork.slotMap().InOrder()) {
			return errors.New("waiting for all nodes to learn of a split or merge")
		}
		if !t.Failover {
			t.Start.Standby = t.Previous
		}
		if err := s.change(ctx, func(r *record) { r.Timeline = t }); err != nil {
			return err
		}
	}
	revision := uint64(0)
	if t.Failover {
		revision = slices.MaxFunc(t.Fork.Partitions, func(a, b Position) int { return cmp.Compare(a.Revision, b.Revision) }).Revision
		revision += revisionJump
	}
	err := each(t.Start.slotMap().InOrder(), func(p uint32) error {
		open := standbysteps.Step{Op: standbysteps.Open, Partition: p, Timeline: t.Number, Index: t.Start.Partitions[p].Index, Revision: revision}
		_, err := s.step(ctx, open, nil)
		return err
	})
	if err != nil {
		return err
	}
	s.update(func() {
		s.report, s.heard, s.direct, s.leaseUntil, s.checked = Report{}, time.Now(), false, time.Time{}, true
	})
	err = s.change(ctx, func(r *record) {
		r.Phase, r.Point, r.LogsPoints = phasePrimary, nil, !t.Failover
		if !t.Failover {
			r.Standby = t.Previous
		}
	})
	if err != nil {
		return err
	}
	s.tasks.Go(func() { s.tellNodes(s.ctx, callRefresh, nil) })
	return nil
}

// yield gives way to a later timeline. The cluster can follow it only if it has no write that the timeline lacks.
func (s *session) yield(ctx context.Context, t *Timeline) error {
	s.tasks.Go(func() { s.recordHistory(t) })
	return s.change(ctx, func(r *record) {
		next := record{Version: r.Version, Phase: phaseSuperseded, Timeline: *t}
		if r.Phase == phaseHandedOver && !t.Failover && t.Fork.ID == r.Point.ID {
			next.Phase, next.Point, next.Timeline.Fork, next.Timeline.Start = phaseDemoting, t.Start, nil, nil
		}
		*r = next
	})
}

// demote works in phaseDemoting.
func (s *session) demote(ctx context.Context) error {
	start := s.view().record.Point
	s.archiveRest(ctx, start)
	err := each(start.slotMap().InOrder(), func(p uint32) error {
		follow := standbysteps.Step{Op: standbysteps.Follow, Partition: p, Timeline: start.Timeline, Index: start.Partitions[p].Index}
		_, err := s.step(ctx, follow, nil)
		return err
	})
	if err != nil {
		return err
	}
	s.update(func() { s.advanced = time.Now() })
	return s.change(ctx, func(r *record) { r.Phase = phaseStandby })
}

// stayFenced works in phaseSuperseded, which never ends. A split that was in flight can still add a partition.
func (s *session) stayFenced(ctx context.Context) error {
	s.compareDefinitions()
	s.tasks.Go(func() { s.tellNodes(s.ctx, callRefresh, nil) })
	for fenced := []uint32(nil); ; {
		if all := s.host.SlotMap().InOrder(); !slices.Equal(all, fenced) {
			if err := s.stepEach(ctx, standbysteps.Fence, all); err != nil {
				return err
			}
			fenced = all
			s.compareDefinitions()
			s.update(func() { s.fenced = true })
			s.tasks.Go(func() { s.tellNodes(s.ctx, callRefresh, nil) })
		}
		if err := tasks.Sleep(ctx, tickInterval); err != nil {
			return err
		}
	}
}

// compareDefinitions finds the users, function libraries and settings that have changed since the fork.
func (s *session) compareDefinitions() {
	before := s.view().record.Timeline.Definitions
	now, err := s.host.Definitions()
	if err != nil || before == nil {
		return
	}
	both := maps.Clone(before)
	maps.Copy(both, now)
	redefined := slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(name string) bool { return before[name] == now[name] })
	s.update(func() { s.redefined = redefined })
}
