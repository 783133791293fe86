package aggregate

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/aggregate/expression"
)

// Plan is a parsed pipeline. It is immutable and safe for concurrent use.
//
// It is a list of stages. A stage passes each row through APPLY and FILTER steps, and then collects the rows, either in
// groups or in order. Partitions run the first stage, and the coordinating node runs the others.
//
// The values of a row are in numbered slots. Each input and each APPLY has a slot of its own, until a GROUPBY starts a new row.
type Plan struct {
	inputs     []Input
	inputSlots []int // parallel to inputs
	loadsAll   bool
	stages     []*stage
	output     *layout
}

// Inputs returns what the caller must supply in Row.Values. The caller must not change the slice.
func (p *Plan) Inputs() []Input { return p.inputs }

// LoadsAll reports whether the caller must supply Row.All. That takes a LOAD *, and no GROUPBY that would discard the fields.
func (p *Plan) LoadsAll() bool { return p.loadsAll }

// OnlyCounts reports whether the documents are first grouped with no reducer but COUNT, so that their keys and order do not matter.
func (p *Plan) OnlyCounts() bool {
	g := p.stages[0].grouping
	return g != nil && !slices.ContainsFunc(g.reducers, func(r reducer) bool { return r.function.takesProperty })
}

// layout names the slots of a row.
type layout struct {
	slots map[string]int
	names []string // in the order of the reply
	width int      // the number of slots
}

func newLayout() *layout { return &layout{slots: map[string]int{}} }

func (l *layout) newSlot() int {
	l.width++
	return l.width - 1
}

// bind gives a name to a slot. A name that is in use keeps its place in the reply.
func (l *layout) bind(name string, slot int) {
	if _, found := l.slots[name]; !found {
		l.names = append(l.names, name)
	}
	l.slots[name] = slot
}

type stage struct {
	layout *layout // of the rows that it receives
	steps  []rowStep

	// The stage groups the rows if grouping is set. Otherwise it sorts them and keeps the window.
	grouping *grouping
	order    ordering
	window   window
}

// rowStep is an APPLY or a FILTER.
type rowStep struct {
	expression expression.Expression
	filters    bool
	slot       int // for the result of an APPLY
}

func hasFilter(steps []rowStep) bool {
	return slices.ContainsFunc(steps, func(s rowStep) bool { return s.filters })
}

type grouping struct {
	keys     []int // slots
	reducers []reducer
}

// window is a range of sorted rows. Neither field exceeds unlimited.
type window struct{ offset, count int }

// unlimited is more rows than fit in memory, and small enough to be added to itself.
const unlimited = math.MaxInt / 2

var allRows = window{count: unlimited}

func (w window) end() int { return w.offset + w.count }

// narrow returns the window that selects inner from the rows of w.
func (w window) narrow(inner window) window {
	return window{offset: min(w.offset+inner.offset, unlimited), count: max(0, min(inner.count, w.count-inner.offset))}
}
