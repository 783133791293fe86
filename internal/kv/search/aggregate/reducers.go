package aggregate

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// reducer is a REDUCE with resolved names.
type reducer struct {
	function *reducerFunction
	slot     int
	by       ordering
	// takesElements is set if a list in the slot stands for its elements.
	takesElements bool
}

// add adds a row to an accumulator of the reducer, and returns its growth.
func (re *reducer) add(a accumulator, r *record) (grown int64) {
	if !re.takesElements || r.values[re.slot].Kind() != KindList {
		return a.add(r)
	}
	list := r.values[re.slot]
	for _, element := range list.List() {
		r.values[re.slot] = element
		grown += a.add(r)
	}
	r.values[re.slot] = list
	return grown
}

type reducerFunction struct {
	name          string
	takesProperty bool
	takesOrder    bool
	start         func(*reducer) accumulator
}

// accumulator is the state of one reducer in one group. Its result must not depend on the order of add and merge.
// Both copy what they keep, and return the number of bytes by which the accumulator has grown.
type accumulator interface {
	add(r *record) (grown int64)
	merge(d *decoder) (grown int64)
	appendTo(dst []byte) []byte
	result() Value
}

var reducerFunctions = []reducerFunction{
	{"COUNT", false, false, func(*reducer) accumulator { return new(counter) }},
	{"COUNT_DISTINCT", true, false, func(r *reducer) accumulator { return &distinct{slot: r.slot} }},
	{"SUM", true, false, func(r *reducer) accumulator { return &summer{slot: r.slot} }},
	{"MIN", true, false, func(r *reducer) accumulator { return &extreme{slot: r.slot, sign: -1, best: math.Inf(-1)} }},
	{"MAX", true, false, func(r *reducer) accumulator { return &extreme{slot: r.slot, sign: 1, best: math.Inf(-1)} }},
	{"AVG", true, false, func(r *reducer) accumulator { return &summer{slot: r.slot, averages: true} }},
	{"TOLIST", true, false, func(r *reducer) accumulator { return &distinct{slot: r.slot, lists: true} }},
	{"FIRST_VALUE", true, true, func(r *reducer) accumulator { return &firstValue{reducer: r} }},
}

func findReducer(name string) (*reducerFunction, error) {
	var names []string
	for i, f := range reducerFunctions {
		if strings.EqualFold(name, f.name) {
			return &reducerFunctions[i], nil
		}
		names = append(names, f.name)
	}
	return nil, fmt.Errorf("reducer %.64q is not supported; the reducers are %s", name, strings.Join(names, ", "))
}

// usage returns the error for wrong arguments.
func (f *reducerFunction) usage() error {
	switch {
	case f.takesOrder:
		return fmt.Errorf("%s takes a property, optionally followed by BY property [ASC | DESC]", f.name)
	case f.takesProperty:
		return fmt.Errorf("%s takes one property", f.name)
	default:
		return fmt.Errorf("%s takes no arguments", f.name)
	}
}

// counter is COUNT.
type counter struct{ rows int64 }

func (c *counter) add(r *record) int64 {
	c.rows += 1 + r.others
	return 0
}

func (c *counter) merge(d *decoder) int64 {
	c.rows = d.addTo(c.rows)
	return 0
}

func (c *counter) appendTo(dst []byte) []byte { return binary.AppendUvarint(dst, uint64(c.rows)) }

func (c *counter) result() Value { return Number(float64(c.rows)) }

// summer is SUM and AVG. It skips values that are not numeric. Without any, both are NaN, as in Redis 8.
type summer struct {
	slot     int
	averages bool
	count    int64
	sum      exactSum
}

func (s *summer) add(r *record) int64 {
	x, ok := r.values[s.slot].Float()
	if !ok {
		return 0
	}
	before := s.sum.size()
	s.count++
	s.sum.add(x)
	return s.sum.size() - before
}

func (s *summer) merge(d *decoder) int64 {
	before := s.sum.size()
	s.count = d.addTo(s.count)
	s.sum.merge(d)
	return s.sum.size() - before
}

func (s *summer) appendTo(dst []byte) []byte {
	return s.sum.appendTo(binary.AppendUvarint(dst, uint64(s.count)))
}

func (s *summer) result() Value {
	switch {
	case s.count == 0:
		return Number(math.NaN())
	case s.averages:
		return Number(s.sum.round() / float64(s.count))
	default:
		return Number(s.sum.round())
	}
}

// extreme is MAX, and with a sign of -1 it is MIN. It skips NaN and values that are not numeric.
type extreme struct {
	slot int
	sign float64
	best float64 // multiplied by sign
}

func (e *extreme) add(r *record) int64 {
	if x, ok := r.values[e.slot].Float(); ok && x*e.sign > e.best {
		e.best = x * e.sign
	}
	return 0
}

func (e *extreme) merge(d *decoder) int64 {
	e.best = max(e.best, d.float())
	return 0
}

func (e *extreme) appendTo(dst []byte) []byte { return appendFloat(dst, e.best) }

func (e *extreme) result() Value { return Number(e.best * e.sign) }

// distinct is COUNT_DISTINCT and TOLIST. It skips missing values and nulls. TOLIST takes the elements of a list, so lists never nest.
type distinct struct {
	slot    int
	lists   bool
	encoded map[string]struct{}
}

func (s *distinct) add(r *record) int64 { return s.insert(r.values[s.slot]) }

func (s *distinct) insert(v Value) (grown int64) {
	if s.lists && v.Kind() == KindList {
		for _, element := range v.List() {
			grown += s.insert(element)
		}
		return grown
	}
	var buffer [64]byte
	key := appendValue(buffer[:0], v)
	if _, found := s.encoded[string(key)]; found || !v.Exists() {
		return 0
	}
	if s.encoded == nil {
		s.encoded, grown = map[string]struct{}{}, 3*entrySize // a map allocates several entries at once
	}
	s.encoded[string(key)] = struct{}{}
	return grown + int64(entrySize+len(key))
}

func (s *distinct) merge(d *decoder) (grown int64) {
	for range d.items {
		grown += s.insert(d.value())
	}
	return grown
}

func (s *distinct) appendTo(dst []byte) []byte {
	dst = appendCount(dst, len(s.encoded))
	for _, key := range slices.Sorted(maps.Keys(s.encoded)) {
		dst = append(dst, key...)
	}
	return dst
}

func (s *distinct) result() Value {
	if !s.lists {
		return Number(float64(len(s.encoded)))
	}
	elements := make([]Value, 0, len(s.encoded))
	for key := range s.encoded {
		d := decoder{rest: key}
		elements = append(elements, d.scalar())
	}
	slices.SortFunc(elements, ascending)
	return List(elements)
}

// firstValue is FIRST_VALUE. It takes the first row even if that lacks the property, so that several of them describe the same row.
type firstValue struct {
	reducer *reducer
	first   record // its values are the property and the value of BY; it has none before the first row
}

func (f *firstValue) add(r *record) int64 {
	var by Value
	if len(f.reducer.by) > 0 {
		by = r.values[f.reducer.by[0].slot]
	}
	return f.offer(r, r.values[f.reducer.slot], by)
}

// offer keeps the value if its row comes first. It reads only the position of r.
func (f *firstValue) offer(r *record, value, by Value) int64 {
	if f.first.values != nil {
		descending := len(f.reducer.by) > 0 && f.reducer.by[0].descending
		if order := compareValues(by, f.first.values[1], descending); order > 0 || order == 0 && comparePositions(r, &f.first) >= 0 {
			return 0
		}
	}
	before := f.first.size()
	f.first = record{rank: r.rank, key: strings.Clone(r.key), values: []Value{value.Clone(), by.Clone()}}
	return f.first.size() - before
}

func (f *firstValue) merge(d *decoder) int64 {
	r := record{values: make([]Value, 2)}
	d.record(&r)
	return f.offer(&r, r.values[0], r.values[1])
}

func (f *firstValue) appendTo(dst []byte) []byte { return appendRecord(dst, &f.first) }

func (f *firstValue) result() Value { return orNull(f.first.values[0]) }
