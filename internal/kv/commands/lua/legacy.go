package lua

import (
	"math"
	"strings"

	vm "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/parse"

	"github.com/ringkv/ringkv/internal/kv/commands/legacy/compiler"
)

func compileLegacy(text, chunk string) (*vm.FunctionProto, *callAnalysis, error) {
	statements, err := parse.Parse(strings.NewReader(text), chunk)
	if err != nil {
		return nil, nil, syntaxError(err, text, chunk)
	}
	called, _ := analyze(statements, "") // the compiler has its own limit on depth
	main, err := compiler.Compile(statements, chunk, parseNumber)
	if err != nil {
		return nil, nil, err
	}
	return main, called, nil
}

// legacyOperators returns the upvalues that code of the Legacy dialect calls in place of operators.
func (m *Machine) legacyOperators(L *vm.LState) map[string]*vm.Upvalue {
	upvalues := map[string]*vm.Upvalue{}
	for name, f := range map[string]vm.LGFunction{
		compiler.Concat: m.concat, compiler.Set: m.set,
		compiler.Power: compute("__pow", pow), compiler.Modulo: compute("__mod", modulo),
		compiler.Key: m.key, compiler.Bound: bound, compiler.Extend: m.extend,
	} {
		cell := &vm.Upvalue{}
		cell.Close()
		cell.SetValue(L.NewFunction(f))
		upvalues[name] = cell
	}
	return upvalues
}

// key validates and charges for a key in a table constructor, which the interpreter then stores itself.
func (m *Machine) key(L *vm.LState) int {
	switch k := L.Get(1).(type) {
	case vm.LNumber:
		if math.IsNaN(float64(k)) {
			fail(L, "table index is NaN")
		}
		if k > compiler.MaxUncheckedKey && k <= maxArray {
			m.chargeBytes(L, int(k)*slotBytes)
		}
	case *vm.LNilType:
		fail(L, "table index is nil")
	}
	return 1
}

// extend adds values to the list in a table, and returns the table.
func (m *Machine) extend(L *vm.LState) int {
	t := argTable(L, 1)
	length := t.Len()
	for i := 2; i <= L.GetTop(); i++ {
		m.storeAt(L, t, length+i-1, L.Get(i))
	}
	L.Push(t)
	return 1
}

// bound converts a bound of a numeric for loop to a number.
func bound(L *vm.LState) int {
	f, ok := asNumber(L.Get(1))
	if !ok {
		fail(L, "'for' %s must be a number", L.Get(2))
	}
	L.Push(vm.LNumber(f))
	return 1
}
