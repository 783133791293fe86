package ring

import (
	"cmp"
	"slices"
	"sort"
)

// SlotMap maps partitions to their slot ranges.
type SlotMap struct {
	// Ranges and Extents hold the slots of each partition. One that is merged, or whose split is pending, has none.
	Ranges  []Range
	Extents []Extent
	// MergeCounts holds the number of partitions that each has absorbed. It never decreases.
	MergeCounts []int

	initial  int
	history  History // located
	isMerged []bool
	inOrder  []uint32
	merges   int
}

// NewSlotMap returns the slot map after a valid history. Completions can be reported in any order, so a split also counts as done if a
// later split of its parent or of its child is done. alsoMerged lists partitions that are merged, even if the history does not say so yet.
func NewSlotMap(initial int, h History, alsoMerged ...uint32) *SlotMap {
	count := initial + len(h.Splits)
	m := &SlotMap{
		Ranges: make([]Range, count), Extents: make([]Extent, count), MergeCounts: make([]int, count),
		initial: initial, history: h.located(initial), isMerged: make([]bool, count),
	}
	for _, p := range alsoMerged {
		m.isMerged[p] = true
	}
	for _, merge := range h.InitialMerges {
		m.isMerged[merge.Child] = m.isMerged[merge.Child] || merge.Done
	}
	hasSplit := make([]bool, count)
	for p := count - 1; p >= 0; p-- {
		isBorn := p < initial
		if !isBorn {
			s := m.history.Splits[p-initial]
			m.isMerged[p] = m.isMerged[p] || s.Merged
			isBorn = s.Done || m.isMerged[p] || hasSplit[s.Parent] || hasSplit[p]
			hasSplit[s.Parent] = hasSplit[s.Parent] || isBorn
		}
		if m.isMerged[p] = m.isMerged[p] && p > 0; isBorn && !m.isMerged[p] {
			m.inOrder = append(m.inOrder, uint32(p))
		}
	}
	m.divide()
	for p, isMerged := range m.isMerged {
		if isMerged {
			m.merges++
			m.MergeCounts[m.Absorber(uint32(p))]++
		}
	}
	return m
}

// divide gives each partition the slots up to the next one.
func (m *SlotMap) divide() {
	slices.SortFunc(m.inOrder, func(a, b uint32) int { return cmp.Or(cmp.Compare(m.First(a), m.First(b)), cmp.Compare(a, b)) })
	m.inOrder = slices.CompactFunc(m.inOrder, func(a, b uint32) bool { return m.First(a) == m.First(b) })
	end := Slots
	for _, p := range slices.Backward(m.inOrder) {
		m.Ranges[p] = Range{m.First(p), end}
		m.Extents[p], end = extentOf(m.Ranges[p], m.history.nominalSize(m.initial, p)), m.First(p)
	}
}

// Partitions returns the number of partitions that have slots.
func (m *SlotMap) Partitions() int { return len(m.inOrder) }

// InOrder returns the partitions that have slots, in slot order.
func (m *SlotMap) InOrder() []uint32 { return slices.Clone(m.inOrder) }

// Exists reports whether a partition has slots.
func (m *SlotMap) Exists(partition uint32) bool { return m.Ranges[partition].Len() > 0 }

// IsMerged reports whether a partition has been merged into another.
func (m *SlotMap) IsMerged(partition uint32) bool {
	return int(partition) < len(m.isMerged) && m.isMerged[partition]
}

// Merges returns the number of merged partitions. It never decreases.
func (m *SlotMap) Merges() int { return m.merges }

// First returns the first slot that a partition has, had or will have.
func (m *SlotMap) First(partition uint32) int { return m.history.first(m.initial, partition) }

// RangeAt returns the slots of a partition while it has the given extent.
func (m *SlotMap) RangeAt(partition uint32, e Extent) Range {
	return e.rangeOf(m.First(partition), m.history.nominalSize(m.initial, partition))
}

// Owner returns the partition that has a slot.
func (m *SlotMap) Owner(slot int) uint32 { return m.inOrder[m.position(slot)] }

func (m *SlotMap) position(slot int) int {
	return max(sort.Search(len(m.inOrder), func(i int) bool { return m.First(m.inOrder[i]) > slot })-1, 0)
}

// Parent returns the partition that a partition was split from, or false for an initial partition.
func (m *SlotMap) Parent(partition uint32) (uint32, bool) {
	if int(partition) < m.initial {
		return 0, false
	}
	return m.history.Splits[int(partition)-m.initial].Parent, true
}

// Absorber returns the partition that a partition was merged into, or would be.
func (m *SlotMap) Absorber(partition uint32) uint32 {
	if merge := m.history.MergeOf(m.initial, partition); merge.Number != 0 {
		return merge.Into
	}
	return m.Owner(m.First(partition) - 1)
}

// CurrentOwner returns the partition that answers for a partition: itself if it exists, the one that has absorbed it, or the one that it
// will be split from.
func (m *SlotMap) CurrentOwner(partition uint32) uint32 {
	for m.IsMerged(partition) {
		partition = m.Absorber(partition)
	}
	return m.Owner(m.First(partition))
}

// Successors returns the partitions that now have the slots that a partition had with the given extent. It returns false if they have other
// slots too, because of a merge.
func (m *SlotMap) Successors(partition uint32, e Extent) ([]uint32, bool) {
	slots := m.RangeAt(partition, e)
	first, last := m.position(slots.First), m.position(max(slots.End-1, slots.First))
	return slices.Clone(m.inOrder[first : last+1]), m.inOrder[first] == partition && m.Ranges[m.inOrder[last]].End == slots.End
}

// Heirs returns the given partitions and all that have got slots from them, directly or not.
func (m *SlotMap) Heirs(partitions []uint32) map[uint32]bool {
	next := map[uint32][]uint32{}
	for p := range uint32(len(m.Ranges)) {
		if parent, ok := m.Parent(p); ok {
			next[parent] = append(next[parent], p)
		}
		if m.IsMerged(p) {
			next[p] = append(next[p], m.Absorber(p))
		}
	}
	heirs := map[uint32]bool{}
	for queue := slices.Clone(partitions); len(queue) > 0; queue = queue[1:] {
		if p := queue[0]; !heirs[p] {
			heirs[p], queue = true, append(queue, next[p]...)
		}
	}
	return heirs
}
