package aggregate

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/aggregate/expression"
)

// defaultSorted is the number of rows that Redis returns after a SORTBY without MAX or LIMIT.
const defaultSorted = 10

var errProperties = fmt.Errorf("an aggregation may have at most %d properties", MaxProperties)

type loadedField struct{ source, alias string }

type sortClause struct {
	property   string
	descending bool
}

type reduceClause struct {
	function *reducerFunction
	property []string     // at most one
	by       []sortClause // at most one
	alias    string
}

// planner resolves the names in the steps, and divides the steps into stages.
type planner struct {
	config  Config
	plan    *Plan
	layout  *layout   // of the rows at this point
	steps   []rowStep // since the last stage
	grouped bool

	// These describe the steps since the last GROUPBY.
	lastSort *stage
	limited  bool // a LIMIT or MAX applies to lastSort
}

func newPlanner(c Config, computed []string) *planner {
	b := &planner{config: c, plan: &Plan{}, layout: newLayout()}
	for _, name := range slices.Concat(c.Computed, computed) {
		b.layout.bind(name, b.input(Input{Name: name}))
	}
	return b
}

// input returns the slot of an input, and adds the input if it is new.
func (b *planner) input(in Input) int {
	i := slices.Index(b.plan.inputs, in)
	if i < 0 {
		i = len(b.plan.inputs)
		b.plan.inputs = append(b.plan.inputs, in)
		b.plan.inputSlots = append(b.plan.inputSlots, b.layout.newSlot())
	}
	return b.plan.inputSlots[i]
}

// Property implements expression.Scope. As in Redis, an attribute that is used without LOAD also appears in the reply.
func (b *planner) Property(name string) (int, error) {
	if slot, found := b.layout.slots[name]; found {
		return slot, nil
	}
	in, err := b.implicitInput(name)
	if err != nil {
		return 0, err
	}
	slot := b.input(in)
	b.layout.bind(name, slot)
	return slot, nil
}

// implicitInput returns the input for a name that no LOAD has given.
func (b *planner) implicitInput(name string) (Input, error) {
	switch {
	case b.grouped:
		return Input{}, fmt.Errorf("property %.64q is not in the result of GROUPBY", name)
	case !b.plan.loadsAll && name != "__key" && (b.config.IsField == nil || !b.config.IsField(name)):
		return Input{}, fmt.Errorf("property %.64q is not loaded nor in schema", name)
	case b.layout.width >= MaxProperties:
		return Input{}, errProperties
	}
	return Input{Name: name, IsSortValue: b.config.UsesSortValue != nil && b.config.UsesSortValue(name, b.plan.loadsAll)}, nil
}

// boundInput returns the input that a name stands for, if the row has the name and no step has computed it.
func (b *planner) boundInput(name string) (Input, bool) {
	slot, found := b.layout.slots[name]
	i := slices.Index(b.plan.inputSlots, slot)
	if !found || b.grouped || i < 0 {
		return Input{}, false
	}
	return b.plan.inputs[i], true
}

// eachValue is like Property for a GROUPBY. isList reports that the slot has the selected values of an input that may have several.
func (b *planner) eachValue(name string, selection Values) (slot int, isList bool, err error) {
	in, isInput := b.boundInput(name)
	if _, found := b.layout.slots[name]; !found {
		in, err = b.implicitInput(name)
		isInput = err == nil
	}
	if !isInput || b.config.HasSeveralValues == nil || !b.config.HasSeveralValues(in.Name) {
		slot, err = b.Property(name)
		return slot, false, err
	}
	in.Values = selection
	return b.input(in), true, nil
}

// Parameter implements expression.Scope.
func (b *planner) Parameter(name string) (Value, error) {
	if b.config.Parameter != nil {
		if value, ok := b.config.Parameter(name); ok {
			return String(value).Clone(), nil
		}
	}
	return Value{}, fmt.Errorf("parameter %.64q is not in PARAMS", name)
}

func (b *planner) load(fields []loadedField, all bool) error {
	if b.grouped {
		return errors.New("LOAD cannot follow GROUPBY")
	}
	b.plan.loadsAll = b.plan.loadsAll || all
	for _, f := range fields {
		b.layout.bind(f.alias, b.input(Input{Name: f.source}))
	}
	for _, name := range b.layout.names {
		in, _ := b.boundInput(name)
		if all && in.IsSortValue && !b.config.UsesSortValue(name, true) {
			b.layout.bind(name, b.input(Input{Name: name}))
		}
	}
	return nil
}

func (b *planner) apply(source, alias string) error {
	x, err := expression.Parse(source, b)
	if err != nil {
		return err
	}
	slot := b.layout.newSlot()
	b.layout.bind(alias, slot)
	b.steps = append(b.steps, rowStep{expression: x, slot: slot})
	return nil
}

func (b *planner) filter(source string) error {
	x, err := expression.Parse(source, b)
	b.steps = append(b.steps, rowStep{expression: x, filters: true})
	return err
}

func (b *planner) groupBy(keys []string, reducers []reduceClause) error {
	g := &grouping{}
	names := slices.Clone(keys)
	for _, key := range keys {
		slot, _, err := b.eachValue(key, DistinctValues)
		if err != nil {
			return err
		}
		g.keys = append(g.keys, slot)
	}
	for _, c := range reducers {
		r, err := b.reducer(c)
		if err != nil {
			return err
		}
		g.reducers = append(g.reducers, r)
		names = append(names, c.alias)
	}
	b.endStage().grouping = g
	b.layout, b.grouped, b.lastSort, b.plan.loadsAll = newLayout(), true, nil, false
	for _, name := range names {
		if _, found := b.layout.slots[name]; found {
			return fmt.Errorf("property %.64q is specified more than once in GROUPBY", name)
		}
		b.layout.bind(name, b.layout.newSlot())
	}
	return nil
}

func (b *planner) reducer(c reduceClause) (r reducer, err error) {
	r.function = c.function
	switch {
	case c.function.takesOrder: // it picks a row
		r.slot, err = b.Property(c.property[0])
	case c.function.takesProperty:
		r.slot, r.takesElements, err = b.eachValue(c.property[0], AllValues)
	}
	if err != nil {
		return r, err
	}
	r.by, err = b.ordering(c.by)
	return r, err
}

func (b *planner) ordering(keys []sortClause) (ordering, error) {
	order := make(ordering, len(keys))
	for i, key := range keys {
		slot, err := b.Property(key.property)
		if err != nil {
			return nil, err
		}
		order[i] = sortKey{slot: slot, descending: key.descending}
	}
	return order, nil
}

// sortBy adds a SORTBY. most is its MAX, or 0.
func (b *planner) sortBy(keys []sortClause, most int) error {
	order, err := b.ordering(keys)
	if err != nil {
		return err
	}
	// A LIMIT of unsorted rows selects arbitrary ones, so a client that sends it before SORTBY means it for the sorted rows.
	earlier, limited := allRows, false
	if last := b.lastArrangement(); last != nil && b.lastSort == nil {
		earlier, limited = last.window, true
		b.steps = append(last.steps, b.steps...)
		b.plan.stages = b.plan.stages[:len(b.plan.stages)-1]
	}
	s := b.endStage()
	if most > 0 {
		s.window.count = most
	}
	s.order, s.window = order, s.window.narrow(earlier)
	b.lastSort, b.limited = s, limited || most > 0
	return nil
}

func (b *planner) limit(w window) {
	// APPLY keeps all rows, so the LIMIT can move before it. Then the sort needs to hold only the best rows.
	s := b.lastArrangement()
	if s == nil || hasFilter(b.steps) {
		s = b.endStage()
	}
	s.window, b.limited = s.window.narrow(w), true
}

// lastArrangement returns the last stage if it is a SORTBY or a LIMIT, or else nil.
func (b *planner) lastArrangement() *stage {
	if n := len(b.plan.stages); n > 0 && b.plan.stages[n-1].grouping == nil {
		return b.plan.stages[n-1]
	}
	return nil
}

// endStage adds a stage that runs the pending steps and keeps all rows.
func (b *planner) endStage() *stage {
	s := &stage{layout: b.layout, steps: b.steps, window: allRows}
	b.plan.stages, b.steps = append(b.plan.stages, s), nil
	return s
}

func (b *planner) finish() (*Plan, error) {
	if b.lastSort != nil && !b.limited {
		b.lastSort.window.count = defaultSorted
	}
	if len(b.steps) > 0 || len(b.plan.stages) == 0 {
		b.endStage()
	}
	b.plan.output = b.layout
	for _, s := range b.plan.stages {
		if s.layout.width > MaxProperties {
			return nil, errProperties
		}
	}
	return b.plan, nil
}
