package lua

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// libraryFunc is a named function of a library. Libraries are slices, not maps, so that pairs visits them in a fixed
// order.
type libraryFunc struct {
	name string
	f    vm.GoFunction
}

func (m *Machine) openLibraries() {
	m.variables = m.library(m.baseLibrary())
	m.globals = m.freeze(m.variables)
	m.variables.SetField("_G", m.globals.Value())
	m.variables.SetField("_VERSION", vm.String("Lua 5.1"))
	m.rejectUndefined(m.variables)

	text := m.library(m.stringLibrary())
	operators := m.operators()
	for t := range m.world.Metatables {
		m.world.Metatables[t] = operators
	}
	ofText := m.operators()
	ofText.SetField("__index", text.Value())
	m.world.Metatables[vm.TypeString] = ofText

	mathematics := m.library(m.mathLibrary())
	mathematics.SetField("pi", vm.Number(math.Pi))
	mathematics.SetField("huge", vm.Number(math.Inf(1)))
	cjson := m.library(m.jsonLibrary())
	cjson.SetField("null", m.null)
	cjson.SetField("_NAME", vm.String("cjson"))
	cjson.SetField("_VERSION", vm.String("2.1.0"))
	cmsgpack := m.library(m.msgpackLibrary())
	cmsgpack.SetField("_NAME", vm.String("cmsgpack"))
	cmsgpack.SetField("_VERSION", vm.String("lua-cmsgpack 0.4.0"))
	redis := m.library(m.redisLibrary())
	m.constants(redis)
	for _, l := range []struct {
		name    string
		content *vm.Table
	}{
		{"string", text},
		{"table", m.library(m.tableLibrary())},
		{"math", mathematics},
		{"cjson", cjson},
		{"cmsgpack", cmsgpack},
		{"struct", m.library(m.structLibrary())},
		{"bit", m.library(m.bitLibrary())},
		{"redis", redis},
	} {
		m.variables.SetField(l.name, m.freeze(l.content).Value())
	}
	if m.dialect != Legacy {
		m.openStandard(cjson)
	}
	m.openLoading()
}

// openStandard adds the library features that the Legacy dialect lacks.
func (m *Machine) openStandard(cjson *vm.Table) {
	L := m.stacks[0]
	m.variables.SetField("coroutine", m.freeze(m.library(m.coroutineLibrary())).Value())
	m.variables.SetField("os", m.freeze(m.library([]libraryFunc{{"clock", m.clock}})).Value())
	cjson.SetField("decode_array_with_array_mt", L.NewFunction(m.jsonMarkArrays).Value())
	m.jsonArray = vm.NewTable(0, 1)
	m.jsonArray.SetField(jsonArrayField, vm.True)
	m.jsonArray = m.freeze(m.jsonArray)
}

// clock implements os.clock. Replicas must agree on the result, so it is estimated from the step count at a typical
// CPU's speed.
func (m *Machine) clock(L *vm.Stack) int {
	const stepsPerSecond = 20_000_000
	L.Push(vm.Number(float64(m.meter.Steps) / stepsPerSecond))
	return 1
}

// openLoading builds the minimal set of globals that a library sees while it registers its functions.
func (m *Machine) openLoading() {
	redis := m.library([]libraryFunc{{"register_function", m.register}, {"log", m.log}})
	m.constants(redis)
	m.rejectUndefined(redis)
	m.loadingGlobals = vm.NewTable(0, 0)
	m.loadingGlobals.SetField("redis", m.freeze(redis).Value())
	m.rejectUndefined(m.loadingGlobals)
}

func (m *Machine) library(entries []libraryFunc) *vm.Table {
	t := vm.NewTable(0, len(entries))
	for _, e := range entries {
		t.SetField(e.name, m.stacks[0].NewFunction(e.f).Value())
	}
	return t
}

// freeze returns a read-only view of content. The view itself is empty, so every access goes through its metatable.
func (m *Machine) freeze(content *vm.Table) *vm.Table {
	view := vm.NewTable(0, 0)
	t := vm.NewTable(0, 2)
	t.SetField("__index", content.Value())
	t.SetField("__newindex", m.stacks[0].NewFunction(rejectWrite).Value())
	view.Metatable = t
	m.frozen[view] = content
	return view
}

func rejectWrite(L *vm.Stack) int {
	where := currentLine(L)
	if where != "" {
		where = where[1:] + ": "
	}
	vm.Raise(vm.String(where + "Attempt to modify a readonly table"))
	return 0
}

// rejectUndefined makes reading a missing key of content raise an error.
func (m *Machine) rejectUndefined(content *vm.Table) {
	t := vm.NewTable(0, 1)
	t.SetField("__index", m.stacks[0].NewFunction(func(L *vm.Stack) int {
		name, _ := asString(L.Get(2))
		redis := content.Field("redis")
		if name == "server" && !redis.IsNil() { // Valkey's alias
			L.Push(redis)
			return 1
		}
		fail(L, "Script attempted to access nonexistent global variable '%s'", name)
		return 0
	}).Value())
	content.Metatable = t
}

// unwrapFrozen returns the table behind a frozen view, or t itself if it is not frozen.
func (m *Machine) unwrapFrozen(t *vm.Table) *vm.Table {
	if t.Metatable == nil {
		return t
	}
	if content, ok := m.frozen[t]; ok {
		return content
	}
	return t
}

// checkWritable raises an error if t is frozen.
func (m *Machine) checkWritable(L *vm.Stack, t *vm.Table) {
	if t.Metatable == nil {
		return
	}
	if _, ok := m.frozen[t]; ok {
		vm.Raise(vm.String("Attempt to modify a readonly table"))
	}
}
