package standby

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/tasks"
)

// mapPollInterval is how often a standby checks whether its nodes know of a split or merge.
const mapPollInterval = 20 * time.Millisecond

// journey is the progress of the partitions on their way to a point. It is safe for concurrent use.
type journey struct {
	*session
	target *Point
	record record // at the start

	mu       sync.Mutex
	arrived  map[uint32]bool
	frozen   map[uint32]bool
	waiting  map[uint32]standbysteps.Reshape
	diverged string
}

// reach executes the staged entries up to a point in all partitions that have not arrived there. It can be repeated. If the record is
// between points, it executes those that are staged so far.
func (s *session) reach(ctx context.Context, target *Point, arrived map[uint32]bool) error {
	j := &journey{
		session: s, target: target, record: s.view().record, arrived: arrived,
		frozen: map[uint32]bool{}, waiting: map[uint32]standbysteps.Reshape{},
	}
	for wanted := target.slotMap().InOrder(); slices.ContainsFunc(wanted, func(p uint32) bool { return !j.arrived[p] }); {
		moving := slices.DeleteFunc(s.host.SlotMap().InOrder(), func(p uint32) bool {
			return j.arrived[p] || j.frozen[p] || j.waiting[p] != standbysteps.Reshape{}
		})
		err := each(moving, func(p uint32) error { return j.apply(ctx, p, standbysteps.Reshape{}) })
		if len(moving) == 0 {
			err = j.reshape(ctx)
		}
		if err != nil {
			return err
		}
	}
	if j.diverged != "" && s.view().record.Diverged == "" {
		return s.change(ctx, func(r *record) { r.Diverged = j.diverged })
	}
	return nil
}

// apply executes a partition's entries until it arrives, ends, or meets a split or merge other than the allowed one.
func (j *journey) apply(ctx context.Context, p uint32, allow standbysteps.Reshape) error {
	step := standbysteps.Step{Op: standbysteps.Apply, Partition: p, Index: through(j.target, p), Allow: allow, Hold: j.record.Ahead != nil}
	if c := j.record.Copy; c != nil {
		step.Index, step.Hold = standbysteps.CopyIndex(c.Number+1), true
	}
	progress := standbysteps.Progress{More: true}
	for attempts := 0; progress.More && !progress.Frozen; {
		var err error
		if progress, err = j.step(ctx, step, nil); err != nil {
			return err
		}
		if progress.More && progress.Next != (standbysteps.Reshape{}) {
			if attempts++; attempts > 1 { // a replica is moving
				_ = tasks.Sleep(ctx, retryDelay)
			}
		}
		if allow.Merge != 0 && allow.Child == p {
			progress.Frozen = progress.More
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	switch j.waiting[p] = progress.Next; {
	case progress.Frozen:
		j.frozen[p] = true
	case progress.Next != standbysteps.Reshape{}:
	case !j.target.has(p):
		return fmt.Errorf("partition %d has not ended, although the primary has merged it", p)
	default:
		if j.arrived[p] = true; progress.Revision != j.target.Partitions[p].Revision && !j.record.isBetweenPoints() {
			j.diverged = fmt.Sprintf("at %s, partition %d has revision %d on the primary and %d here", formatTime(j.target.Time), p,
				j.target.Partitions[p].Revision, progress.Revision)
		}
	}
	return nil
}

// reshape performs the splits and merges that are possible now. If none is, a new partition is about to appear.
func (j *journey) reshape(ctx context.Context) error {
	plan := j.plan(j.target, j.waiting, j.frozen)
	if err := j.arrange(ctx, plan, false); err != nil {
		return err
	}
	for _, r := range plan {
		entry := standbysteps.Reshape{Child: r.Child, Merge: r.Merge}
		if j.waiting[r.Parent] != entry {
			continue
		}
		if r.Merge != 0 && !j.frozen[r.Child] {
			if err := j.apply(ctx, r.Child, entry); err != nil {
				return err
			}
		}
		if err := j.apply(ctx, r.Parent, entry); err != nil {
			return err
		}
		err := poll(ctx, func() bool {
			slots := j.host.SlotMap()
			return slots.IsMerged(r.Child) || r.Merge == 0 && slots.Exists(r.Child)
		})
		if err != nil {
			return err
		}
	}
	if len(plan) == 0 {
		return tasks.Sleep(ctx, mapPollInterval)
	}
	return nil
}

// plan returns the splits and merges that the cluster map must have next, given the entries at which partitions wait. Partitions are
// numbered in the order of their splits, so the map needs those in order, including any that the primary has yet to perform.
func (s *session) plan(target *Point, waiting map[uint32]standbysteps.Reshape, frozen map[uint32]bool) (plan []cluster.Reshape) {
	for _, p := range slices.Sorted(maps.Keys(waiting)) {
		if next := waiting[p]; next.Merge != 0 && next.Child != p && (frozen[next.Child] || waiting[next.Child] == next) {
			plan = append(plan, cluster.Reshape{Parent: p, Child: next.Child, Merge: next.Merge})
		}
	}
	m, slots, primary, inOrder, needed := s.host.Map(), s.host.SlotMap(), target.slotMap(), true, len(plan)
	for i, split := range target.Splits {
		child := uint32(target.initial() + i)
		r := cluster.Reshape{Parent: split.Parent, Child: child, At: primary.First(child)}
		next, adopted := waiting[r.Parent], m.HasAdopted(r)
		isPending := !target.has(r.Child) && !split.Merged && next == standbysteps.Reshape{} && int(r.Parent) < len(slots.Ranges) &&
			slots.Exists(r.Parent)
		switch {
		case next == standbysteps.Reshape{Child: child} && (adopted || inOrder):
			plan = append(plan, r)
			needed = len(plan)
		case adopted:
		case isPending && inOrder:
			plan = append(plan, r)
		default:
			inOrder = false
		}
	}
	return plan[:needed]
}

// poll waits until a condition holds.
func poll(ctx context.Context, condition func() bool) error {
	for !condition() {
		if err := tasks.Sleep(ctx, mapPollInterval); err != nil {
			return err
		}
	}
	return nil
}
