package lua

import (
	"strings"

	vm "github.com/yuin/gopher-lua"
)

// concat implements "a .. b .. c".
func (m *Machine) concat(L *vm.LState) int {
	n := L.GetTop()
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
	L.Push(vm.LString(strings.Join(texts, "")))
	return 1
}

// concatPairwise concatenates from right to left, calling __concat metamethods where needed.
func (m *Machine) concatPairwise(L *vm.LState, n int) int {
	result := L.Get(n)
	for i := n - 1; i >= 1; i-- {
		a, okA := asString(L.Get(i))
		b, okB := asString(result)
		if okA && okB {
			m.chargeBytes(L, len(a)+len(b))
			result = vm.LString(a + b)
		} else {
			result = m.concatValues(L, L.Get(i), result, i)
		}
	}
	L.Push(result)
	return 1
}

// concatValues concatenates two values, one of which is neither a string nor a number, using __concat. a was argument
// n.
func (m *Machine) concatValues(L *vm.LState, a, b vm.LValue, n int) vm.LValue {
	if callOperator(L, "__concat", a, b) {
		v := L.Get(-1)
		L.Pop(1)
		return v
	}
	wrong := a
	if _, ok := asString(a); ok {
		wrong, n = b, n+1
	}
	operandError(L, "concatenate", wrong, argumentRegister(L, n))
	return nil
}

// compute returns a function that implements an arithmetic operator.
func compute(event string, f func(a, b float64) float64) vm.LGFunction {
	return func(L *vm.LState) int {
		a, b := L.Get(1), L.Get(2)
		x, okX := a.(vm.LNumber)
		y, okY := b.(vm.LNumber)
		if okX && okY {
			L.Push(vm.LNumber(f(float64(x), float64(y))))
			return 1
		}
		if callOperator(L, event, a, b) {
			return 1
		}
		var numbers [2]float64
		for i, v := range []vm.LValue{a, b} {
			n, ok := asNumber(v)
			if !ok {
				operandError(L, "perform arithmetic on", v, argumentRegister(L, i+1))
			}
			numbers[i] = n
		}
		L.Push(vm.LNumber(f(numbers[0], numbers[1])))
		return 1
	}
}
