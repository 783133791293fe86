package ring

import (
	"cmp"
	"slices"
)

// Range is the half-open range of slots [First, End).
type Range struct{ First, End int }

// AllSlots is the range of all slots.
var AllSlots = Range{0, Slots}

// Has reports whether a slot is in the range.
func (r Range) Has(slot uint16) bool { return int(slot) >= r.First && int(slot) < r.End }

// Len returns the number of slots.
func (r Range) Len() int { return r.End - r.First }

// Halves splits a range in two. For a single slot the upper half is empty.
func (r Range) Halves() (lower, upper Range) {
	middle := r.First + (r.Len()+1)/2
	return Range{r.First, middle}, Range{middle, r.End}
}

// Split records that a child partition was created from the upper half of its parent's slots.
type Split struct {
	Parent uint32 `json:"parent"`
	// Done is true once the child serves those slots. Until then the parent does, and the child has none.
	Done bool `json:"done,omitempty"`
	// Merge, if not 0, is the number of the merge that undoes the split. Later merges have higher numbers.
	Merge uint64 `json:"merge,omitempty"`
	// Merged is true once the parent serves the child's slots again. The child's number is never reused.
	Merged bool `json:"merged,omitempty"`
	// Depth is set together with Merge: the number of splits that the parent had before this one, not counting merged ones.
	Depth int `json:"depth,omitempty"`
}

// SlotMap maps partitions to their slot ranges.
type SlotMap struct {
	// Ranges holds the slots of each partition. The child of a pending or merged split has none.
	Ranges []Range
	// SplitCounts holds the number of times each partition has been split, not counting merged splits. Together with
	// the partition number, it determines the slots.
	SplitCounts []int
	// MergeCounts holds the number of merged children of each partition. Unlike a split count, it never decreases.
	MergeCounts []int

	initial int
	splits  []Split
	merges  int
}

// NewSlotMap returns the slot map after a sequence of splits. initial is the original number of partitions, a power of
// two, each with an equal range. Each split creates the next partition. Completions can be reported in any order, so a
// split also counts as done if a later split of its parent or of its child is done.
//
// A merge undoes the latest split of a partition whose child has no children, so a merged split leaves no trace in the
// ranges.
func NewSlotMap(initial int, splits []Split) *SlotMap {
	splits = slices.Clone(splits)
	later := map[uint32]bool{}
	for i, s := range slices.Backward(splits) {
		if s.Done || s.Merged || later[s.Parent] || later[uint32(initial+i)] {
			splits[i].Done, later[s.Parent] = true, true
		}
	}
	count := initial + len(splits)
	d := &SlotMap{
		Ranges: make([]Range, initial, count), SplitCounts: make([]int, count), MergeCounts: make([]int, count), initial: initial, splits: splits,
	}
	span := Slots / initial
	for p := range d.Ranges {
		d.Ranges[p] = Range{p * span, (p + 1) * span}
	}
	for i := range splits {
		s := &splits[i]
		hasParent := int(s.Parent) < len(d.Ranges)
		if s.Merged = s.Merged || hasParent && d.IsMerged(s.Parent); s.Merged {
			d.merges++
			if hasParent {
				d.MergeCounts[s.Parent]++
			}
		}
		if !hasParent || !s.Done || s.Merged {
			d.Ranges = append(d.Ranges, Range{})
			continue
		}
		lower, upper := d.Ranges[s.Parent].Halves()
		d.Ranges[s.Parent] = lower
		d.SplitCounts[s.Parent]++
		d.Ranges = append(d.Ranges, upper)
	}
	return d
}

// Partitions returns the number of partitions that have slots.
func (m *SlotMap) Partitions() (n int) {
	for p := range m.Ranges {
		if m.Exists(uint32(p)) {
			n++
		}
	}
	return n
}

// Exists reports whether a partition has slots.
func (m *SlotMap) Exists(partition uint32) bool { return m.Ranges[partition].Len() > 0 }

// IsMerged reports whether a partition has been merged into its parent.
func (m *SlotMap) IsMerged(partition uint32) bool {
	i := int(partition) - m.initial
	return i >= 0 && i < len(m.splits) && m.splits[i].Merged
}

// Merges returns the number of merged partitions. It never decreases.
func (m *SlotMap) Merges() int { return m.merges }

// InitialRange returns the slots that a partition had when it was created. It may since have split or merged.
func (m *SlotMap) InitialRange(partition uint32) Range {
	i := int(partition) - m.initial
	if i < 0 {
		span := Slots / m.initial
		return Range{int(partition) * span, (int(partition) + 1) * span}
	}
	own := m.splits[i]
	depth := own.Depth
	if own.Merge == 0 { // no earlier split of the parent can have been merged since this one
		depth = 0
		for _, s := range m.splits[:i] {
			if s.Parent == own.Parent && !s.Merged {
				depth++
			}
		}
	}
	slots := m.InitialRange(own.Parent)
	for range depth {
		slots, _ = slots.Halves()
	}
	_, upper := slots.Halves()
	return upper
}

// CurrentOwner returns the partition itself if it exists, and otherwise the ancestor that currently owns its future
// or former slots.
func (m *SlotMap) CurrentOwner(partition uint32) uint32 {
	for int(partition) >= m.initial && !m.Exists(partition) {
		partition = m.splits[int(partition)-m.initial].Parent
	}
	return partition
}

// Parent returns the partition that a partition was split from, or false for an initial partition.
func (m *SlotMap) Parent(partition uint32) (uint32, bool) {
	if int(partition) < m.initial {
		return 0, false
	}
	return m.splits[int(partition)-m.initial].Parent, true
}

// Successors returns the partitions that now own the slots that a partition had after the given number of splits.
func (m *SlotMap) Successors(partition uint32, splits int) []uint32 {
	out, seen := []uint32{partition}, 0
	for i, s := range m.splits {
		if s.Parent != partition || !s.Done || s.Merged {
			continue
		}
		if seen++; seen > splits {
			out = append(out, m.Successors(uint32(m.initial+i), 0)...)
		}
	}
	return out
}

// InOrder returns the partitions that have slots, in slot order.
func (m *SlotMap) InOrder() []uint32 {
	out := make([]uint32, 0, len(m.Ranges))
	for p := range m.Ranges {
		if m.Exists(uint32(p)) {
			out = append(out, uint32(p))
		}
	}
	slices.SortFunc(out, func(a, b uint32) int { return cmp.Compare(m.Ranges[a].First, m.Ranges[b].First) })
	return out
}

// Owners returns the partition of each slot.
func Owners(ranges []Range) *[Slots]uint16 {
	var owners [Slots]uint16
	for p, r := range ranges {
		for slot := r.First; slot < r.End; slot++ {
			owners[slot] = uint16(p)
		}
	}
	return &owners
}
