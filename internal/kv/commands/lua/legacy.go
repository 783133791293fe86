package lua

import (
	"strings"

	"github.com/yuin/gopher-lua/parse"

	"github.com/ringkv/ringkv/internal/kv/commands/legacy/compiler"
	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

func compileLegacy(text, chunk string) (*vm.Prototype, *callAnalysis, error) {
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
func (m *Machine) legacyOperators(L *vm.Stack) map[string]*vm.Upvalue {
	upvalues := map[string]*vm.Upvalue{}
	for name, f := range map[string]vm.GoFunction{
		compiler.Concat: m.concat, compiler.Set: m.set,
		compiler.Power: compute("__pow", pow), compiler.Modulo: compute("__mod", modulo),
		compiler.Key: m.key, compiler.Bound: bound, compiler.Extend: m.extend,
	} {
		upvalues[name] = vm.NewUpvalue(L.NewFunction(f).Value())
	}
	return upvalues
}

// key validates and charges for a key in a table constructor, which the interpreter then stores itself.
func (m *Machine) key(L *vm.Stack) int {
	checkKey(L, L.Get(1))
	k, _ := L.Get(1).Number()
	if k > compiler.MaxUncheckedKey && k <= vm.MaxIndex {
		m.chargeBytes(L, int(k)*slotBytes)
	}
	return 1
}

// extend adds values to the list in a table, and returns the table.
func (m *Machine) extend(L *vm.Stack) int {
	t := argTable(L, 1)
	length := t.Len()
	for i := 2; i <= L.Top(); i++ {
		m.storeAt(L, t, length+i-1, L.Get(i))
	}
	L.Push(t.Value())
	return 1
}

// bound converts a bound of a numeric for loop to a number.
func bound(L *vm.Stack) int {
	f, ok := asNumber(L, L.Get(1))
	if !ok {
		fail(L, "'for' %s must be a number", argString(L, 2))
	}
	L.Push(vm.Number(f))
	return 1
}
