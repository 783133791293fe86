package aggregate

import (
	"fmt"
	"maps"
	"slices"
)

const (
	// entrySize is the approximate cost in bytes of an entry in a map, apart from the text of its key.
	entrySize = 64
	// accumulatorSize is the approximate cost in bytes of an empty accumulator.
	accumulatorSize = 96
)

var errGroupsPerRow = fmt.Errorf("GROUPBY may copy a row with lists into at most %d groups and %d MiB",
	MaxGroupsPerRow, MaxBytesPerRow>>20)

// grouper collects rows in groups.
type grouper struct {
	*grouping
	groups map[string][]accumulator // by the encoded values of the keys
	bytes  int64
	key    []byte // a buffer
}

func newGrouper(g *grouping) *grouper {
	return &grouper{grouping: g, groups: map[string][]accumulator{}}
}

// add adds a row to its group. A row with lists as keys joins the group of every combination of their elements.
func (g *grouper) add(r *record) error {
	combinations := 1
	for _, slot := range g.keys {
		if combinations *= max(1, len(r.values[slot].List())); combinations > MaxGroupsPerRow {
			return errGroupsPerRow
		}
	}
	if combinations > 1 && int64(combinations)*g.cost(r) > MaxBytesPerRow {
		return errGroupsPerRow
	}
	for combination := range combinations {
		g.key = g.key[:0]
		for _, slot := range g.keys {
			v := r.values[slot]
			if elements := v.List(); len(elements) > 0 {
				v = elements[combination%len(elements)]
				combination /= len(elements)
			}
			g.appendKey(v)
		}
		for i, a := range g.find() {
			g.bytes += g.reducers[i].add(a, r)
		}
	}
	return nil
}

// cost estimates the bytes that r adds to a new group. The actual growth cannot serve as a limit, because it depends on earlier rows.
func (g *grouper) cost(r *record) (bytes int64) {
	for _, slot := range g.keys {
		bytes += r.values[slot].Size() / int64(max(1, len(r.values[slot].List())))
	}
	for _, reducer := range g.reducers {
		bytes += accumulatorSize
		if reducer.function.takesProperty {
			bytes += r.values[reducer.slot].Size()
		}
		if reducer.function.takesOrder {
			bytes += int64(len(r.key))
		}
		for _, by := range reducer.by {
			bytes += r.values[by.slot].Size()
		}
	}
	return bytes
}

// appendKey makes missing values, nulls and empty lists the same key.
func (g *grouper) appendKey(v Value) {
	if !v.Exists() || v.Kind() == KindList {
		v = Null()
	}
	g.key = appendValue(g.key, v)
}

// find returns the group of g.key, and creates it if it is new.
func (g *grouper) find() []accumulator {
	group, found := g.groups[string(g.key)]
	if !found {
		group = make([]accumulator, len(g.reducers))
		for i := range group {
			group[i] = g.reducers[i].function.start(&g.reducers[i])
		}
		g.groups[string(g.key)] = group
		g.bytes += int64(entrySize + len(g.key) + len(group)*accumulatorSize)
	}
	return group
}

func (g *grouper) size() int64 { return g.bytes }

func (g *grouper) appendTo(dst []byte) []byte {
	dst = appendCount(dst, len(g.groups))
	for _, key := range slices.Sorted(maps.Keys(g.groups)) { // a simulation compares the messages of two runs
		dst = append(append(dst, groupMarker), key...)
		for _, a := range g.groups[key] {
			dst = a.appendTo(dst)
		}
	}
	return dst
}

func (g *grouper) merge(d *decoder) {
	for range d.items {
		d.check(d.byte() == groupMarker)
		g.key = g.key[:0]
		for range g.keys {
			g.appendKey(d.scalar())
		}
		for _, a := range g.find() {
			g.bytes += a.merge(d)
		}
	}
}

func (g *grouper) finish() ([]record, int64) {
	rows := make([]record, 0, len(g.groups))
	for key, group := range g.groups {
		values := make([]Value, 0, len(g.keys)+len(group))
		d := decoder{rest: key}
		for range g.keys {
			values = append(values, d.scalar())
		}
		for _, a := range group {
			values = append(values, a.result())
		}
		rows = append(rows, record{values: values})
	}
	g.groups = nil
	slices.SortFunc(rows, func(a, b record) int {
		return slices.CompareFunc(a.values[:len(g.keys)], b.values[:len(g.keys)], ascending)
	})
	return rows, int64(len(rows))
}

func ascending(a, b Value) int { return compareValues(a, b, false) }
