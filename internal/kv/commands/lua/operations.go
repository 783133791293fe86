package lua

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// concat implements "a .. b .. c".
func (m *Machine) concat(L *vm.Stack) int {
	n := L.Top()
	size := 0
	var buf [16]string
	texts := buf[:0]
	for i := 1; i <= n; i++ {
		text, ok := asString(L.Get(i))
		if !ok {
			return m.concatPairwise(L, n)
		}
		texts, size = append(texts, text), size+len(text)
	}
	m.chargeBytes(L, size)
	L.Push(vm.String(strings.Join(texts, "")))
	return 1
}

// concatPairwise concatenates from right to left, calling __concat metamethods where needed.
func (m *Machine) concatPairwise(L *vm.Stack, n int) int {
	result := L.Get(n)
	for i := n - 1; i >= 1; i-- {
		a, okA := asString(L.Get(i))
		b, okB := asString(result)
		if okA && okB {
			m.chargeBytes(L, len(a)+len(b))
			result = vm.String(a + b)
		} else {
			result = m.concatValues(L, L.Get(i), result, i)
		}
	}
	L.Push(result)
	return 1
}

// concatValues concatenates two values, one of which is neither a string nor a number, using __concat. a was argument
// n.
func (m *Machine) concatValues(L *vm.Stack, a, b vm.Value, n int) vm.Value {
	if callOperator(L, "__concat", a, b) {
		return L.Pop()
	}
	wrong := a
	if _, ok := asString(a); ok {
		wrong, n = b, n+1
	}
	operandError(L, "concatenate", wrong, argumentRegister(L, n))
	return vm.Nil
}

// compute returns a function that implements an arithmetic operator.
func compute(event string, f func(a, b float64) float64) vm.GoFunction {
	return func(L *vm.Stack) int {
		a, b := L.Get(1), L.Get(2)
		x, okX := a.Number()
		y, okY := b.Number()
		if okX && okY {
			L.Push(vm.Number(f(x, y)))
			return 1
		}
		if callOperator(L, event, a, b) {
			return 1
		}
		var numbers [2]float64
		for i, v := range []vm.Value{a, b} {
			n, ok := asNumber(L, v)
			if !ok {
				operandError(L, "perform arithmetic on", v, argumentRegister(L, i+1))
			}
			numbers[i] = n
		}
		L.Push(vm.Number(f(numbers[0], numbers[1])))
		return 1
	}
}
