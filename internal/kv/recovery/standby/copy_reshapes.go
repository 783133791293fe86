package standby

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
)

// reshapeHistory has the splits and merges between two points, for a standby that lacks the log in between.
type reshapeHistory struct {
	// entries empties each partition, and then splits and merges it in the same order as on the primary.
	entries map[uint32][][]byte
	// first has the entry at which each existing partition first has to stop.
	first map[uint32]standbysteps.Reshape

	current *Point
	ranges  map[uint32]ring.Range // after the entries so far
	extents map[uint32]ring.Extent
}

// reshapesBetween derives the entries from the histories of the points.
func reshapesBetween(current, target *Point) *reshapeHistory {
	h := &reshapeHistory{
		entries: map[uint32][][]byte{}, first: map[uint32]standbysteps.Reshape{},
		current: current, ranges: map[uint32]ring.Range{}, extents: map[uint32]ring.Extent{},
	}
	before, after := current.slotMap(), target.slotMap()
	for _, p := range before.InOrder() {
		h.entries[p], h.ranges[p], h.extents[p] = [][]byte{standbysteps.ClearEntry()}, before.Ranges[p], before.Extents[p]
	}
	for _, e := range target.Events(target.initial()) {
		switch {
		case current.isMerged(e.Child):
		case e.Merge != 0:
			h.merge(e)
		case !current.has(e.Child):
			h.split(e, after.First(e.Child))
		}
	}
	return h
}

func (h *reshapeHistory) split(e ring.Event, at int) {
	request := command.SplitRequest{Into: e.Child, Extent: h.extents[e.Lower]}
	if at != h.ranges[e.Lower].Middle() {
		request.At = at
	}
	h.add(e.Lower, standbysteps.Reshape{Child: e.Child}, standbysteps.SplitEntry(request))
	lower, upper := request.Cut(h.ranges[e.Lower])
	h.resize(e.Lower, lower)
	h.ranges[e.Child], h.extents[e.Child] = upper, ring.ChildExtent(upper)
}

func (h *reshapeHistory) merge(e ring.Event) {
	merge := standbysteps.Reshape{Child: e.Child, Merge: e.Merge}
	h.add(e.Child, merge, standbysteps.FreezeEntry(merge))
	h.add(e.Lower, merge, standbysteps.AbsorbEntries(merge, h.ranges[e.Child])...)
	h.resize(e.Lower, ring.Range{First: h.ranges[e.Lower].First, End: h.ranges[e.Child].End})
}

func (h *reshapeHistory) resize(p uint32, slots ring.Range) {
	h.ranges[p], h.extents[p] = slots, h.extents[p].Resized(h.ranges[p], slots)
}

func (h *reshapeHistory) add(p uint32, r standbysteps.Reshape, entries ...[]byte) {
	if _, known := h.first[p]; !known && h.current.has(p) {
		h.first[p] = r
	}
	h.entries[p] = append(h.entries[p], entries...)
}
