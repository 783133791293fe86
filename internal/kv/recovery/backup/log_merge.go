package backup

import (
	"context"
	"math"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A recovered state has the partitions of its backup, whatever split or merged afterwards. A partition of the backup and those that were
// split from it form a lineage, which has adjacent slots. A merge can extend it at the cost of the next lineage, and the log of the
// absorbing partition contains the keys that it got. So of all lineages that have had a slot, the first has its latest keys.

// frozenThrough is the time up to which the log of a frozen partition is complete, since its keys never change again.
const frozenThrough = math.MaxInt64 / 2

// lineage is the replayed state of a partition of the backup, with the keys of the partitions that were split from it or absorbed by these.
type lineage struct {
	store *store.Store
	end   int  // of its slots
	ended bool // the partition of the backup is frozen, so an earlier lineage may have absorbed it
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

// followMerges returns the keys that the slots of a partition of the backup have at the recovery point.
func (p *PointInTime) followMerges(ctx context.Context, partition int) (*store.Store, error) {
	slots := p.Manifest.SlotMap()
	wanted, extent := slots.Ranges[partition], p.Manifest.Partitions[partition].Extent
	last, err := p.recoverLineage(ctx, partition)
	if err != nil {
		return nil, err
	}
	s, hasOthers := last.store, last.end > wanted.End
	for first := wanted.First; last.ended && first > 0; {
		before := slots.Owner(first - 1)
		if last, err = p.recoverLineage(ctx, int(before)); err != nil {
			return nil, err
		}
		if first = slots.First(before); last.end <= wanted.First {
			continue
		}
		if last.end < wanted.End {
			restrict(s, ring.Range{First: last.end, End: wanted.End})
			if err := addKeys(last.store, s); err != nil {
				return nil, err
			}
		}
		s, hasOthers = last.store, true
	}
	if hasOthers {
		restrict(s, wanted)
	}
	s.Slots.Set(wanted, extent)
	return s, nil
}

// restrict removes the keys outside slots from s.
func restrict(s *store.Store, slots ring.Range) {
	s.Slots.Prune(math.MaxInt)
	s.Slots.Set(ring.AllSlots, 0)
	s.Split(slots, ring.Range{}, 0)
	s.Slots.Prune(math.MaxInt)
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
