package lua

import (
	"math"
	"math/bits"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

func (m *Machine) bitLibrary() []libraryFunc {
	shift := func(f func(b uint32, n int) uint32) vm.GoFunction {
		return func(L *vm.Stack) int { return pushBits(L, f(argBits(L, 1), int(argBits(L, 2)&31))) }
	}
	fold := func(f func(a, b uint32) uint32) vm.GoFunction {
		return func(L *vm.Stack) int {
			b := argBits(L, 1)
			for i := L.Top(); i > 1; i-- {
				b = f(b, argBits(L, i))
			}
			return pushBits(L, b)
		}
	}
	return []libraryFunc{
		{"tobit", func(L *vm.Stack) int { return pushBits(L, argBits(L, 1)) }},
		{"bnot", func(L *vm.Stack) int { return pushBits(L, ^argBits(L, 1)) }},
		{"band", fold(func(a, b uint32) uint32 { return a & b })},
		{"bor", fold(func(a, b uint32) uint32 { return a | b })},
		{"bxor", fold(func(a, b uint32) uint32 { return a ^ b })},
		{"lshift", shift(func(b uint32, n int) uint32 { return b << n })},
		{"rshift", shift(func(b uint32, n int) uint32 { return b >> n })},
		{"arshift", shift(func(b uint32, n int) uint32 { return uint32(int32(b) >> n) })},
		{"rol", shift(bits.RotateLeft32)},
		{"ror", shift(func(b uint32, n int) uint32 { return bits.RotateLeft32(b, -n) })},
		{"bswap", func(L *vm.Stack) int { return pushBits(L, bits.ReverseBytes32(argBits(L, 1))) }},
		{"tohex", bitToHex},
	}
}

// argBits rounds argument n and returns its low 32 bits. Adding 2^52+2^51 moves them to the bottom of the mantissa.
func argBits(L *vm.Stack, n int) uint32 {
	return uint32(math.Float64bits(argNumber(L, n) + (1<<52 + 1<<51)))
}

func pushBits(L *vm.Stack, b uint32) int {
	L.Push(vm.Number(int32(b)))
	return 1
}

func bitToHex(L *vm.Stack) int {
	b, n, digits := argBits(L, 1), 8, "0123456789abcdef"
	if L.Top() >= 2 {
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
	L.Push(vm.String(string(text)))
	return 1
}
