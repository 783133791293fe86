package lua

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

func (m *Machine) mathLibrary() []libraryFunc {
	return []libraryFunc{
		{"abs", function1(math.Abs)},
		{"acos", function1(acos)},
		{"asin", function1(asin)},
		{"atan", function1(atan)},
		{"atan2", function2(atan2)},
		{"ceil", function1(math.Ceil)},
		{"cos", function1(cos)},
		{"cosh", function1(cosh)},
		{"deg", function1(func(x float64) float64 { return x / (math.Pi / 180) })},
		{"exp", function1(exp)},
		{"floor", function1(math.Floor)},
		{"fmod", function2(math.Mod)},
		{"frexp", mathFrexp},
		{"ldexp", mathLdexp},
		{"log", function1(log)},
		{"log10", function1(log10)},
		{"max", extreme(func(a, b float64) bool { return a > b })},
		{"min", extreme(func(a, b float64) bool { return a < b })},
		{"mod", function2(math.Mod)},
		{"modf", mathModf},
		{"pow", function2(pow)},
		{"rad", function1(func(x float64) float64 { return x * (math.Pi / 180) })},
		{"random", m.mathRandom},
		{"randomseed", m.mathRandomSeed},
		{"sin", function1(sin)},
		{"sinh", function1(sinh)},
		{"sqrt", function1(math.Sqrt)},
		{"tan", function1(tan)},
		{"tanh", function1(tanh)},
	}
}

func function1(f func(float64) float64) vm.GoFunction {
	return func(L *vm.Stack) int {
		L.Push(vm.Number(f(argNumber(L, 1))))
		return 1
	}
}

func function2(f func(a, b float64) float64) vm.GoFunction {
	return func(L *vm.Stack) int {
		b := argNumber(L, 2) // C compilers evaluate the last argument first
		L.Push(vm.Number(f(argNumber(L, 1), b)))
		return 1
	}
}

func extreme(better func(a, b float64) bool) vm.GoFunction {
	return func(L *vm.Stack) int {
		best := argNumber(L, 1)
		for i := 2; i <= L.Top(); i++ {
			if f := argNumber(L, i); better(f, best) {
				best = f
			}
		}
		L.Push(vm.Number(best))
		return 1
	}
}

func mathFrexp(L *vm.Stack) int {
	fraction, exponent := math.Frexp(argNumber(L, 1))
	L.Push(vm.Number(fraction))
	L.Push(vm.Number(exponent))
	return 2
}

func mathLdexp(L *vm.Stack) int {
	exponent := argInt(L, 2)
	L.Push(vm.Number(math.Ldexp(argNumber(L, 1), exponent)))
	return 1
}

func mathModf(L *vm.Stack) int {
	f := argNumber(L, 1)
	whole := math.Trunc(f)
	fraction := f - whole
	if math.IsInf(f, 0) {
		fraction = 0
	}
	L.Push(vm.Number(whole))
	L.Push(vm.Number(math.Copysign(fraction, f)))
	return 2
}

// maxRandom is the largest output of the generator, which is lrand48 as in Redis: the upper 31 bits of x' = (x *
// 0x5DEECE66D + 11) mod 2^48.

const maxRandom = math.MaxInt32

// randomState mixes all bits of seed into a 48-bit generator state.
func randomState(seed uint64) uint64 {
	seed ^= seed >> 33
	seed *= 0xff51afd7ed558ccd
	return (seed ^ seed>>29) & (1<<48 - 1)
}

func (m *Machine) mathRandomSeed(L *vm.Stack) int {
	m.random = uint64(uint32(argInteger(L, 1)))<<16 | 0x330E
	return 0
}

func (m *Machine) mathRandom(L *vm.Stack) int {
	m.random = (m.random*0x5DEECE66D + 11) & (1<<48 - 1)
	r := float64(m.random>>17%maxRandom) / maxRandom
	low, high := 1, 0
	switch L.Top() {
	case 0:
		L.Push(vm.Number(r))
		return 1
	case 1:
		high = argInt(L, 1)
	case 2:
		low, high = argInt(L, 1), argInt(L, 2)
	default:
		fail(L, "wrong number of arguments")
	}
	if low > high {
		argumentError(L, L.Top(), "interval is empty")
	}
	L.Push(vm.Number(math.Floor(r*float64(high-low+1)) + float64(low)))
	return 1
}
