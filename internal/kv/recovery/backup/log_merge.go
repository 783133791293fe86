package backup

import (
	"context"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A recovered state has the partitions of its backup, whatever split or merged afterwards. A parent's log contains the
// keys of each child that it absorbed, so once both partitions of a merge are replayed past it, the parent's replay
// provides the keys of both.

// frozenThrough is the time up to which the log of a frozen partition is complete, since its keys never change again.
const frozenThrough = math.MaxInt64 / 2

// lineage is the replayed state of a partition of the backup, with the keys of the partitions that it has absorbed.
type lineage struct {
	store *store.Store
	// frozen is set if the replay reached the partition's freeze entry. absorbed lists the children that it took over.
	frozen   bool
	absorbed []uint32
}

// merge applies a step of a merge in the same way as a replica.
func (r *replay) merge(m *command.MergeRequest) error {
	switch m.Step {
	case command.MergeFreeze:
		r.frozen = true
	case command.MergeAbsorb:
		child, err := r.state.Absorb()
		r.slots.End, r.absorbed = child.Slots().End, append(r.absorbed, m.Child)
		return err
	case command.MergeDecline:
	}
	return nil
}

// followMerges returns the state that has the keys of a partition at the recovery point: its own, or that of the ancestor
// which has absorbed it by then. It also reports whether that state has keys of other partitions.
func (p *PointInTime) followMerges(ctx context.Context, partition int) (s *store.Store, hasOthers bool, err error) {
	own, err := p.recoverLineage(ctx, partition)
	if err != nil {
		return nil, false, err
	}
	s, hasOthers = own.store, len(own.absorbed) > 0
	for child, d := uint32(partition), p.Manifest.SlotMap(); own.frozen; {
		parent, ok := d.Parent(child)
		if !ok {
			break
		}
		if own, err = p.recoverLineage(ctx, int(parent)); err != nil {
			return nil, false, err
		}
		if !slices.Contains(own.absorbed, child) {
			break
		}
		s, hasOthers, child = own.store, true, parent
	}
	return s, hasOthers, nil
}

// restrict removes the keys outside slots from s.
func restrict(s *store.Store, slots ring.Range, splits int) {
	s.Slots.Prune(math.MaxInt)
	s.Slots.Set(ring.AllSlots, 0)
	s.Split(slots, ring.Range{}, 0)
	s.Slots.Prune(math.MaxInt)
	s.Slots.Set(slots, splits)
}

// cutMerges ends a parent's log before it absorbs a child whose log ends early. The absorbed state would contain the
// entries that were cut off.
func (r *resolver) cutMerges() {
	for _, absorb := range r.absorbs {
		if freeze, known := r.freezes[absorb.detail]; known && r.replayed(&absorb) && !r.replayed(&freeze) {
			r.endBefore(&absorb)
		}
	}
}
