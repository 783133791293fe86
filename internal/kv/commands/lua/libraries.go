package lua

import (
	"math"

	vm "github.com/yuin/gopher-lua"
)

// libraryFunc is a named function of a library. Libraries are slices, not maps, so that pairs visits them in a fixed
// order.
type libraryFunc struct {
	name string
	f    vm.LGFunction
}

func (m *Machine) openLibraries() {
	L := m.stacks[0]
	m.variables = m.library(m.baseLibrary())
	m.globals = m.freeze(m.variables)
	m.variables.RawSetString("_G", m.globals)
	m.variables.RawSetString("_VERSION", vm.LString("Lua 5.1"))
	m.rejectUndefined(m.variables)

	text := m.library(m.stringLibrary())
	operators := m.operators()
	for _, sample := range []vm.LValue{vm.LNil, vm.LTrue, vm.LNumber(0), m.entry} {
		L.SetMetatable(sample, operators)
	}
	m.null.Metatable = operators
	ofText := m.operators()
	ofText.RawSetString("__index", text)
	L.SetMetatable(vm.LString(""), ofText)

	mathematics := m.library(m.mathLibrary())
	mathematics.RawSetString("pi", vm.LNumber(math.Pi))
	mathematics.RawSetString("huge", vm.LNumber(math.Inf(1)))
	cjson := m.library(m.jsonLibrary())
	cjson.RawSetString("null", m.null)
	cjson.RawSetString("_NAME", vm.LString("cjson"))
	cjson.RawSetString("_VERSION", vm.LString("2.1.0"))
	cmsgpack := m.library(m.msgpackLibrary())
	cmsgpack.RawSetString("_NAME", vm.LString("cmsgpack"))
	cmsgpack.RawSetString("_VERSION", vm.LString("lua-cmsgpack 0.4.0"))
	redis := m.library(m.redisLibrary())
	m.constants(redis)
	for _, l := range []struct {
		name    string
		content *vm.LTable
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
		m.variables.RawSetString(l.name, m.freeze(l.content))
	}
	if m.dialect != Legacy {
		m.openStandard(operators, cjson)
	}
	m.openLoading()
}

// openStandard adds the library features that the Legacy dialect lacks.
func (m *Machine) openStandard(operators, cjson *vm.LTable) {
	L := m.stacks[0]
	L.SetMetatable(L, operators)
	m.variables.RawSetString("coroutine", m.freeze(m.library(m.coroutineLibrary())))
	m.variables.RawSetString("os", m.freeze(m.library([]libraryFunc{{"clock", m.clock}})))
	cjson.RawSetString("decode_array_with_array_mt", L.NewFunction(m.jsonMarkArrays))
	m.jsonArray = L.CreateTable(0, 1)
	m.jsonArray.RawSetString(jsonArrayField, vm.LTrue)
	m.jsonArray = m.freeze(m.jsonArray)
}

// clock implements os.clock. Replicas must agree on the result, so it is estimated from the step count at a typical
// CPU's speed.
func (m *Machine) clock(L *vm.LState) int {
	const stepsPerSecond = 20_000_000
	L.Push(vm.LNumber(float64(m.meter.steps) / stepsPerSecond))
	return 1
}

// openLoading builds the minimal set of globals that a library sees while it registers its functions.
func (m *Machine) openLoading() {
	redis := m.library([]libraryFunc{{"register_function", m.register}, {"log", m.log}})
	m.constants(redis)
	m.rejectUndefined(redis)
	m.loadingGlobals = m.stacks[0].NewTable()
	m.loadingGlobals.RawSetString("redis", m.freeze(redis))
	m.rejectUndefined(m.loadingGlobals)
}

func (m *Machine) library(entries []libraryFunc) *vm.LTable {
	t := m.stacks[0].CreateTable(0, len(entries))
	for _, e := range entries {
		t.RawSetString(e.name, m.stacks[0].NewFunction(e.f))
	}
	return t
}

// freeze returns a read-only view of content. The view itself is empty, so every access goes through its metatable.
func (m *Machine) freeze(content *vm.LTable) *vm.LTable {
	view := m.stacks[0].CreateTable(0, 0)
	t := m.stacks[0].CreateTable(0, 2)
	t.RawSetString("__index", content)
	t.RawSetString("__newindex", m.stacks[0].NewFunction(rejectWrite))
	view.Metatable = t
	m.frozen[view] = content
	return view
}

func rejectWrite(L *vm.LState) int {
	where := currentLine(L)
	if where != "" {
		where = where[1:] + ": "
	}
	L.Error(vm.LString(where+"Attempt to modify a readonly table"), 0)
	return 0
}

// rejectUndefined makes reading a missing key of content raise an error.
func (m *Machine) rejectUndefined(content *vm.LTable) {
	t := m.stacks[0].CreateTable(0, 1)
	t.RawSetString("__index", m.stacks[0].NewFunction(func(L *vm.LState) int {
		name, _ := asString(L.Get(2))
		if redis := content.RawGetString("redis"); name == "server" && redis != vm.LNil { // Valkey's alias
			L.Push(redis)
			return 1
		}
		fail(L, "Script attempted to access nonexistent global variable '%s'", name)
		return 0
	}))
	content.Metatable = t
}

// unwrapFrozen returns the table behind a frozen view, or t itself if it is not frozen.
func (m *Machine) unwrapFrozen(t *vm.LTable) *vm.LTable {
	if t.Metatable == vm.LNil {
		return t
	}
	if content, ok := m.frozen[t]; ok {
		return content
	}
	return t
}

// checkWritable raises an error if t is frozen.
func (m *Machine) checkWritable(L *vm.LState, t *vm.LTable) {
	if t.Metatable == vm.LNil {
		return
	}
	if _, ok := m.frozen[t]; ok {
		L.Error(vm.LString("Attempt to modify a readonly table"), 0)
	}
}
