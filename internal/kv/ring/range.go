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
}

// SlotMap maps partitions to their slot ranges.
type SlotMap struct {
	// Ranges holds the slots of each partition. The child of a pending split has none.
	Ranges []Range
	// SplitCounts holds the number of times each partition has been split.
	SplitCounts []int

	initial int
	splits  []Split
}

// NewSlotMap returns the slot map after a sequence of splits. initial is the original number of partitions, a power of
// two, each with an equal range. Each split creates the next partition. Completions can be reported in any order, so a
// split also counts as done if a later split of its parent or of its child is done.
func NewSlotMap(initial int, splits []Split) *SlotMap {
	splits = slices.Clone(splits)
	later := map[uint32]bool{}
	for i, s := range slices.Backward(splits) {
		if s.Done || later[s.Parent] || later[uint32(initial+i)] {
			splits[i].Done, later[s.Parent] = true, true
		}
	}
	d := &SlotMap{Ranges: make([]Range, initial, initial+len(splits)), SplitCounts: make([]int, initial+len(splits)), initial: initial, splits: splits}
	span := Slots / initial
	for p := range d.Ranges {
		d.Ranges[p] = Range{p * span, (p + 1) * span}
	}
	for _, s := range splits {
		if int(s.Parent) >= len(d.Ranges) || !s.Done {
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
func (d *SlotMap) Partitions() (n int) {
	for p := range d.Ranges {
		if d.Exists(uint32(p)) {
			n++
		}
	}
	return n
}

// Exists reports whether a partition has slots.
func (d *SlotMap) Exists(partition uint32) bool { return d.Ranges[partition].Len() > 0 }

// CurrentOwner returns the partition itself if it exists, and otherwise the ancestor that currently owns its future
// slots.
func (d *SlotMap) CurrentOwner(partition uint32) uint32 {
	for int(partition) >= d.initial && !d.Exists(partition) {
		partition = d.splits[int(partition)-d.initial].Parent
	}
	return partition
}

// Parent returns the partition that a partition was split from, or false for an initial partition.
func (d *SlotMap) Parent(partition uint32) (uint32, bool) {
	if int(partition) < d.initial {
		return 0, false
	}
	return d.splits[int(partition)-d.initial].Parent, true
}

// Successors returns the partitions that now own the slots that a partition had after the given number of splits.
func (d *SlotMap) Successors(partition uint32, splits int) []uint32 {
	out, seen := []uint32{partition}, 0
	for i, s := range d.splits {
		if s.Parent != partition || !s.Done {
			continue
		}
		if seen++; seen > splits {
			out = append(out, d.Successors(uint32(d.initial+i), 0)...)
		}
	}
	return out
}

// InOrder returns the partitions that have slots, in slot order.
func (d *SlotMap) InOrder() []uint32 {
	out := make([]uint32, 0, len(d.Ranges))
	for p := range d.Ranges {
		if d.Exists(uint32(p)) {
			out = append(out, uint32(p))
		}
	}
	slices.SortFunc(out, func(a, b uint32) int { return cmp.Compare(d.Ranges[a].First, d.Ranges[b].First) })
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
