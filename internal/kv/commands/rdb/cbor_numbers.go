package rdb

import (
	"math"
	"strconv"

	"github.com/x448/float16"

	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

// elementType is the type of the numbers in a typed array.
type elementType struct {
	size     uint64 // in bytes
	appendTo func(text []byte, bits uint64) []byte
}

// typedArrays has the tags of RFC 8746 that Redis writes, all little-endian, and its private tag for bfloat16. A float gets the shortest
// digits that identify it within its type, because those are what JSON.GET has shown to the application.
var typedArrays = map[uint64]elementType{
	64: {1, appendUnsigned}, 69: {2, appendUnsigned}, 70: {4, appendUnsigned}, 71: {8, appendUnsigned},
	72: {1, appendSigned[int8]}, 77: {2, appendSigned[int16]}, 78: {4, appendSigned[int32]}, 79: {8, appendSigned[int64]},
	84: {2, appendFloat16}, 85: {4, appendFloat32}, 86: {8, appendFloat64}, 65536: {2, appendBFloat16},
}

func littleEndianBits(element []byte) (bits uint64) {
	for i, b := range element {
		bits |= uint64(b) << (8 * i)
	}
	return bits
}

func appendUnsigned(text []byte, bits uint64) []byte { return strconv.AppendUint(text, bits, 10) }

func appendSigned[T int8 | int16 | int32 | int64](text []byte, bits uint64) []byte {
	return strconv.AppendInt(text, int64(T(bits)), 10)
}

func appendFloat64(text []byte, bits uint64) []byte {
	return appendFloat(text, math.Float64frombits(bits))
}

func appendFloat32(text []byte, bits uint64) []byte {
	digits := strconv.AppendFloat(make([]byte, 0, 32), float64(math.Float32frombits(uint32(bits))), 'e', -1, 32)
	x, _ := strconv.ParseFloat(string(digits), 64)
	return appendFloat(text, x)
}

func appendFloat16(text []byte, bits uint64) []byte {
	return appendFloat(text, shortestHalf(uint16(bits), func(b uint16) float32 { return float16.Frombits(b).Float32() }))
}

func appendBFloat16(text []byte, bits uint64) []byte {
	return appendFloat(text, shortestHalf(uint16(bits), func(b uint16) float32 { return math.Float32frombits(uint32(b) << 16) }))
}

// shortestHalf returns the number with the fewest decimal digits that rounds to a float of 16 bits. A whole number keeps its digits.
func shortestHalf(bits uint16, decode func(uint16) float32) float64 {
	const maxDigits = 5
	x := float64(decode(bits))
	if x == math.Trunc(x) || math.IsNaN(x) {
		return x
	}
	a, b := (x+float64(decode(bits-1)))/2, (x+float64(decode(bits+1)))/2
	first := -int(math.Floor(math.Log10(math.Abs(x)))) // the decimal place of the first digit
	for places := first; places < first+maxDigits; places++ {
		rounded := roundToPlaces(x, places)
		if min(a, b) < rounded && rounded < max(a, b) {
			return rounded
		}
	}
	return x
}

// roundToPlaces rounds halves away from zero, as Redis does and strconv does not.
func roundToPlaces(x float64, places int) float64 {
	const maxExactPower = 22
	digits := math.Round(x * math.Pow10(places))
	if places >= 0 && places <= maxExactPower {
		return digits / math.Pow10(places)
	}
	rounded, _ := strconv.ParseFloat(strconv.Itoa(int(digits))+"e"+strconv.Itoa(-places), 64)
	return rounded
}

// appendFloat appends null for a number that JSON does not have, as Redis does.
func appendFloat(text []byte, x float64) []byte {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return append(text, "null"...)
	}
	return document.Number{IsFloat: true, Float: x}.AppendTo(text)
}
