package ring

import (
	"cmp"
	"fmt"
	"slices"
)

// History lists the splits and merges of a cluster. Its methods take the number of initial partitions, a power of two, which have equal
// ranges of slots.
//
// A split cuts a partition at a slot, and gives the slots from there on to a child with the next number. A merge gives all slots of a
// partition to the one before it. So a partition keeps its first slot for life, and ends where the next one begins. Numbers are never
// reused.
//
// Before formats.Ranges, a split cuts in the middle, and a merge undoes the last split of its parent; see IsTree.
type History struct {
	// Splits has an entry for each partition after the initial ones. Entries are never removed.
	Splits []Split `json:"splits,omitempty"`
	// InitialMerges lists the merges of initial partitions. Use Merges, MergeOf and SetMerge for the merges of any partition.
	InitialMerges []Merge `json:"initialMerges,omitempty"`
}

// Split records the creation of a child partition, and its merge.
type Split struct {
	Parent uint32 `json:"parent"`
	// At is the child's first slot. Releases before 0.5.0 omit it and Into; see locate.
	At int `json:"at,omitempty"`
	// Done is true once the child serves its slots. Until then the parent does, and the child has none.
	Done bool `json:"done,omitempty"`
	// Merge, Into and Merged are the Number, Into and Done of the child's Merge.
	Merge  uint64 `json:"merge,omitempty"`
	Into   uint32 `json:"into,omitempty"`
	Merged bool   `json:"merged,omitempty"`
	// Depth is set together with Merge, for those releases: how often the parent had been halved before this split.
	Depth int `json:"depth,omitempty"`
}

// Merge gives the slots of a partition, the child, to the partition before it.
type Merge struct {
	Child uint32 `json:"child"`
	Into  uint32 `json:"into"`
	// Number is higher for merges that start later. It is 0 if the child is not merged.
	Number uint64 `json:"number"`
	// Done is true once Into serves the slots.
	Done bool `json:"done,omitempty"`
}

// IsPending reports whether the merge has started, and is not done.
func (m Merge) IsPending() bool { return m.Number != 0 && !m.Done }

// IsEmpty reports whether no split or merge has started.
func (h *History) IsEmpty() bool { return len(h.Splits) == 0 && len(h.InitialMerges) == 0 }

// Clone returns a deep copy.
func (h *History) Clone() History {
	return History{slices.Clone(h.Splits), slices.Clone(h.InitialMerges)}
}

// Equal reports whether two histories have the same entries.
func (h *History) Equal(other *History) bool {
	return slices.Equal(h.Splits, other.Splits) && slices.Equal(h.InitialMerges, other.InitialMerges)
}

// Validate returns an error if the history is malformed.
func (h *History) Validate(initial int) error {
	count := initial + len(h.Splits)
	if initial < 1 || initial&(initial-1) != 0 || count > Slots {
		return fmt.Errorf("%d partitions with %d splits are not possible", initial, len(h.Splits))
	}
	for i, s := range h.Splits {
		if int(s.Parent) >= initial+i || s.At < 0 || s.At >= Slots || s.Depth < 0 {
			return fmt.Errorf("partition %d of %d cannot be split from partition %d", initial+i, count, s.Parent)
		}
	}
	located := h.located(initial)
	for _, m := range located.Merges(initial) {
		if int(max(m.Child, m.Into)) >= count || located.first(initial, m.Into) >= located.first(initial, m.Child) {
			return fmt.Errorf("partition %d of %d cannot be merged into partition %d", m.Child, count, m.Into)
		}
	}
	return nil
}

// IsTree reports whether releases before 0.5.0 can follow the history.
func (h *History) IsTree(initial int) bool {
	located, old := h.located(initial), History{Splits: slices.Clone(h.Splits)}
	for i := range old.Splits {
		old.Splits[i].At, old.Splits[i].Into = 0, 0
	}
	old.locate(initial)
	return located.Equal(&old) && !slices.ContainsFunc(h.Splits, func(s Split) bool {
		return s.Merge == 0 && h.MergeOf(initial, s.Parent).Number != 0
	})
}

// AddSplit appends a split that is not done, and returns the child.
func (h *History) AddSplit(initial int, parent uint32, at int) (child uint32) {
	h.locate(initial)
	h.Splits = append(h.Splits, Split{Parent: parent, At: at})
	return uint32(initial + len(h.Splits) - 1)
}

// Merges returns the merges that have started, oldest first.
func (h *History) Merges(initial int) []Merge {
	all := slices.Clone(h.InitialMerges)
	for i, s := range h.Splits {
		if s.Merge != 0 {
			all = append(all, h.MergeOf(initial, uint32(initial+i)))
		}
	}
	slices.SortStableFunc(all, func(a, b Merge) int { return cmp.Compare(a.Number, b.Number) })
	return all
}

// MergeOf returns the merge of a partition into the one before it.
func (h *History) MergeOf(initial int, child uint32) Merge {
	if i := int(child) - initial; i >= 0 && i < len(h.Splits) {
		s := &h.Splits[i]
		if s.At == 0 {
			return Merge{child, s.Parent, s.Merge, s.Merged}
		}
		return Merge{child, s.Into, s.Merge, s.Merged}
	}
	if i := slices.IndexFunc(h.InitialMerges, func(m Merge) bool { return m.Child == child }); i >= 0 {
		return h.InitialMerges[i]
	}
	return Merge{Child: child}
}

// SetMerge records the start or the end of a merge. A merge without a number is removed.
func (h *History) SetMerge(initial int, m Merge) {
	h.locate(initial)
	if int(m.Child) < initial {
		h.InitialMerges = slices.DeleteFunc(h.InitialMerges, func(old Merge) bool { return old.Child == m.Child })
		if m.Number != 0 {
			h.InitialMerges = append(h.InitialMerges, m)
		}
		return
	}
	s := &h.Splits[int(m.Child)-initial]
	s.Merge, s.Into, s.Merged, s.Depth = m.Number, m.Into, m.Done, 0
	if first := h.first(initial, s.Parent); m.Number != 0 {
		if left := extentOf(Range{first, s.At}, h.nominalSize(initial, s.Parent)); left.IsHalving() {
			s.Depth = max(int(left)-1, 0)
		}
	}
}

// Event is a split or, if Merge is set, the merge with that number.
type Event struct {
	// Lower is the partition that gives or gets the slots of Child.
	Lower, Child uint32
	Merge        uint64
}

// Events returns the splits and merges that are done, in an order in which they can have happened.
func (h *History) Events(initial int) (events []Event) {
	merges := slices.DeleteFunc(h.Merges(initial), func(m Merge) bool { return !m.Done })
	mergeThrough := func(number uint64) {
		for ; len(merges) > 0 && merges[0].Number <= number; merges = merges[1:] {
			events = append(events, Event{merges[0].Into, merges[0].Child, merges[0].Number})
		}
	}
	for i, s := range h.Splits {
		if child := uint32(initial + i); s.Done || s.Merged {
			mergeThrough(h.lastMergeBefore(initial, child, merges))
			events = append(events, Event{Lower: s.Parent, Child: child})
		}
	}
	mergeThrough(^uint64(0))
	return events
}

// LastMergeBefore returns the number of the last merge into the parent of a child before that was split off, or 0.
func (h *History) LastMergeBefore(initial int, child uint32) uint64 {
	return h.lastMergeBefore(initial, child, h.Merges(initial))
}

// lastMergeBefore relies on this: the parent cannot reach a partition that is older than the child while the child is in between.
func (h *History) lastMergeBefore(initial int, child uint32, merges []Merge) (number uint64) {
	s := h.Splits[int(child)-initial]
	for _, m := range merges {
		if m.Done && m.Into == s.Parent && m.Child < child && (s.Merge == 0 || m.Number < s.Merge) {
			number = m.Number
		}
	}
	return number
}

// first returns the first slot of a partition. The history must be located.
func (h *History) first(initial int, partition uint32) int {
	if i := int(partition) - initial; i >= 0 {
		return h.Splits[i].At
	}
	return int(partition) * (Slots / initial)
}

// nominalSize is described at Extent. The history must be located.
func (h *History) nominalSize(initial int, partition uint32) int {
	if int(partition) >= initial {
		return nominalChildSize(h.first(initial, partition))
	}
	return Slots / initial
}

func (h *History) located(initial int) History {
	c := h.Clone()
	c.locate(initial)
	return c
}

// locate adds At and Into to the splits that a release before 0.5.0 has recorded. That is possible only while the history is a tree, so
// every change begins with it.
func (h *History) locate(initial int) {
	halvings := map[uint32]int{}
	for i := range h.Splits {
		s := &h.Splits[i]
		if s.At == 0 {
			depth := halvings[s.Parent] // no earlier split of the parent can have been merged since this one
			if s.Merge != 0 {
				depth, s.Into = s.Depth, s.Parent
			}
			s.At = h.first(initial, s.Parent) + h.nominalSize(initial, s.Parent)>>(depth+1)
		}
		if !s.Merged {
			halvings[s.Parent]++
		}
	}
}
