package standby

import "github.com/ringkv/ringkv/internal/kv/commands/standbysteps"

// reshapeHistory has the splits and merges between two points, for a standby that lacks the log in between.
type reshapeHistory struct {
	// entries empties each partition, and then splits and merges it in the same order as on the primary.
	entries map[uint32][][]byte
	// first has the entry at which each existing partition first has to stop.
	first map[uint32]standbysteps.Reshape

	current, target *Point
	children        map[uint32][]uint32 // those that each partition has so far, oldest first
}

// reshapesBetween derives the history from the splits of the points. A merge undoes its parent's last split, so the depth of a split
// shows which merges came before it.
func reshapesBetween(current, target *Point) *reshapeHistory {
	h := &reshapeHistory{
		entries: map[uint32][][]byte{}, first: map[uint32]standbysteps.Reshape{},
		current: current, target: target, children: map[uint32][]uint32{},
	}
	for _, p := range current.slotMap().InOrder() {
		h.entries[p] = [][]byte{standbysteps.ClearEntry()}
	}
	for i, s := range target.Splits {
		child := uint32(target.initial() + i)
		switch {
		case current.has(child):
		case current.isMerged(child) || !target.has(child) && !s.Merged:
			continue
		default:
			if s.Merged {
				h.mergeDownTo(s.Parent, s.Depth)
			} else {
				h.mergeDownTo(s.Parent, 0)
			}
			h.add(s.Parent, standbysteps.Reshape{Child: child}, standbysteps.SplitEntry(child, len(h.children[s.Parent])))
		}
		h.children[s.Parent] = append(h.children[s.Parent], child)
	}
	for p := range uint32(len(target.Partitions)) {
		if h.mergeDownTo(p, 0); target.isMerged(p) && !current.isMerged(p) {
			h.add(p, h.mergeOf(p), standbysteps.FreezeEntry(h.mergeOf(p)))
		}
	}
	return h
}

// mergeDownTo absorbs the last children of a partition that the target lacks, while it has more than depth.
func (h *reshapeHistory) mergeDownTo(parent uint32, depth int) {
	for last := len(h.children[parent]) - 1; last >= depth && h.target.isMerged(h.children[parent][last]); last-- {
		merge := h.mergeOf(h.children[parent][last])
		h.add(parent, merge, standbysteps.AbsorbEntries(merge)...)
		h.children[parent] = h.children[parent][:last]
	}
}

func (h *reshapeHistory) mergeOf(child uint32) standbysteps.Reshape {
	return standbysteps.Reshape{Child: child, Merge: h.target.Splits[int(child)-h.target.initial()].Merge}
}

func (h *reshapeHistory) add(p uint32, r standbysteps.Reshape, entries ...[]byte) {
	if _, known := h.first[p]; !known && h.current.has(p) {
		h.first[p] = r
	}
	h.entries[p] = append(h.entries[p], entries...)
}
