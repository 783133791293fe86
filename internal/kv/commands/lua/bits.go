package lua

import (
	"math"
	"math/bits"
	"strings"

	vm "github.com/yuin/gopher-lua"
)

func (m *Machine) bitLibrary() []libraryFunc {
	shift := func(f func(b uint32, n int) uint32) vm.LGFunction {
		return func(L *vm.LState) int { return pushBits(L, f(argBits(L, 1), int(argBits(L, 2)&31))) }
	}
	fold := func(f func(a, b uint32) uint32) vm.LGFunction {
		return func(L *vm.LState) int {
			b := argBits(L, 1)
			for i := L.GetTop(); i > 1; i-- {
				b = f(b, argBits(L, i))
			}
			return pushBits(L, b)
		}
	}
	return []libraryFunc{
		{"tobit", func(L *vm.LState) int { return pushBits(L, argBits(L, 1)) }},
		{"bnot", func(L *vm.LState) int { return pushBits(L, ^argBits(L, 1)) }},
		{"band", fold(func(a, b uint32) uint32 { return a & b })},
		{"bor", fold(func(a, b uint32) uint32 { return a | b })},
		{"bxor", fold(func(a, b uint32) uint32 { return a ^ b })},
		{"lshift", shift(func(b uint32, n int) uint32 { return b << n })},
		{"rshift", shift(func(b uint32, n int) uint32 { return b >> n })},
		{"arshift", shift(func(b uint32, n int) uint32 { return uint32(int32(b) >> n) })},
		{"rol", shift(bits.RotateLeft32)},
		{"ror", shift(func(b uint32, n int) uint32 { return bits.RotateLeft32(b, -n) })},
		{"bswap", func(L *vm.LState) int { return pushBits(L, bits.ReverseBytes32(argBits(L, 1))) }},
		{"tohex", bitToHex},
	}
}

// argBits rounds argument n and returns its low 32 bits. Adding 2^52+2^51 moves them to the bottom of the mantissa.
func argBits(L *vm.LState, n int) uint32 {
	return uint32(math.Float64bits(argNumber(L, n) + (1<<52 + 1<<51)))
}

func pushBits(L *vm.LState, b uint32) int {
	L.Push(vm.LNumber(int32(b)))
	return 1
}

func bitToHex(L *vm.LState) int {
	b, n, digits := argBits(L, 1), 8, "0123456789abcdef"
	if L.GetTop() >= 2 {
		n = int(int32(argBits(L, 2)))
	}
	if n < 0 {
		n, digits = -n, strings.ToUpper(digits)
	}
	text := make([]byte, min(n, 8))
	for i := len(text) - 1; i >= 0; i-- {
		text[i] = digits[b&15]
		b >>= 4
	}
	L.Push(vm.LString(text))
	return 1
}
