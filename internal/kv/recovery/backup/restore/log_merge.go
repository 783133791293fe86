package restore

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

// absorbedKeys holds the keys that a lineage has beyond the partition that was recovered from it. They are kept for the next partition,
// which would otherwise replay all lineages back to that one again.
type absorbedKeys struct {
	store *store.Store // may be nil
	slots ring.Range
}

// take returns the keys if they begin with all of the wanted slots, and otherwise discards them.
func (a *absorbedKeys) take(wanted ring.Range) *lineage {
	kept := *a
	if *a = (absorbedKeys{}); kept.store == nil {
		return nil
	}
	if kept.slots.First != wanted.First || kept.slots.End < wanted.End {
		kept.store.CloseFiles()
		return nil
	}
	return &lineage{store: kept.store, end: kept.slots.End}
}

// followMerges returns the keys that the slots of a partition of the backup have at the recovery point.
func (p *PointInTime) followMerges(ctx context.Context, partition int) (_ *store.Store, err error) {
	wanted := p.Manifest.SlotMap().Ranges[partition]
	l, hasOthers := p.absorbed.take(wanted), true
	if l == nil {
		if l, hasOthers, err = p.joinLineages(ctx, partition); err != nil {
			return nil, err
		}
	}
	if beyond := (ring.Range{First: wanted.End, End: l.end}); beyond.Len() > 0 {
		p.absorbed = absorbedKeys{divide(l.store, wanted, beyond), beyond}
	} else if hasOthers {
		restrict(l.store, wanted)
	}
	l.store.Slots.Set(wanted, p.Manifest.Partitions[partition].Extent)
	return l.store, nil
}

// joinLineages returns the latest keys of a partition's slots, and of the following ones that the same lineages have. hasEarlier is set
// if the result has keys of earlier slots too.
func (p *PointInTime) joinLineages(ctx context.Context, partition int) (all *lineage, hasEarlier bool, err error) {
	slots := p.Manifest.SlotMap()
	wanted := slots.Ranges[partition]
	if all, err = p.recoverLineage(ctx, partition); err != nil {
		return nil, false, err
	}
	for first, last := wanted.First, all; last.ended && first > 0; {
		before := slots.Owner(first - 1)
		if err := p.fetchUpTo(ctx, int(before)); err != nil {
			return nil, false, err
		}
		if last, err = p.recoverLineage(ctx, int(before)); err != nil {
			return nil, false, err
		}
		first = slots.First(before)
		if last.end <= wanted.First {
			last.store.CloseFiles()
			continue
		}
		if last.end < all.end {
			restrict(all.store, ring.Range{First: last.end, End: all.end})
			if err := addKeys(last.store, all.store); err != nil {
				return nil, false, err
			}
		} else {
			all.store.CloseFiles()
		}
		all, hasEarlier = &lineage{store: last.store, end: max(all.end, last.end)}, true
	}
	return all, hasEarlier, nil
}

// divide removes the keys outside own from s, and returns a store with those in others.
func divide(s *store.Store, own, others ring.Range) *store.Store {
	s.Slots.Prune(math.MaxInt)
	s.Slots.Set(ring.AllSlots, 0)
	rest := s.Split(own, others, 0)
	s.Slots.Prune(math.MaxInt)
	return rest
}

// restrict removes the keys outside slots from s.
func restrict(s *store.Store, slots ring.Range) { divide(s, slots, ring.Range{}).CloseFiles() }

// cutMerges ends a parent's log before it absorbs a child whose log ends early. The absorbed state would contain the
// entries that were cut off.
func (r *resolver) cutMerges() {
	for _, absorb := range r.absorbs {
		if freeze, known := r.freezes[absorb.detail]; known && r.replayed(&absorb) && !r.replayed(&freeze) {
			r.endBefore(&absorb)
		}
	}
}
