package vector

import (
	"encoding/hex"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/x448/float16"

	"github.com/ringkv/ringkv/test/seeds"
)

func decodeHex(t *testing.T, element Element, dst []float64, text string) ([]float64, error) {
	blob, err := hex.DecodeString(text)
	require.NoError(t, err)
	return Space{Dimensions: 2, Element: element}.Decode(dst, blob)
}

func TestDecodeReadsLittleEndianElementsIntoTheBuffer(t *testing.T) {
	for _, c := range []struct {
		element Element
		blob    string
		want    []float64
	}{
		{Float32, "0000c03f" + "ffff7fff", []float64{1.5, -math.MaxFloat32}},
		{Float64, "000000000000f83f" + "0100000000000080", []float64{1.5, -0x1p-1074}},
		{Float16, "ff7b" + "0180", []float64{65504, -0x1p-24}},
		{BFloat16, "c03f" + "7fff", []float64{1.5, -0x1.fep127}},
	} {
		buffer := []float64{7, 7, 7}
		got, err := decodeHex(t, c.element, buffer, c.blob)
		require.NoError(t, err)
		require.Equal(t, c.want, got)
		require.Same(t, &buffer[0], &got[0])
	}
}

func TestDecodeConvertsEveryFiniteFloat16(t *testing.T) {
	for bits := range 1 << 16 {
		half := float16.Frombits(uint16(bits))
		got, err := Space{Dimensions: 1, Element: Float16}.Decode(nil, []byte{byte(bits), byte(bits >> 8)})
		if (err == nil) != half.IsFinite() || err == nil && got[0] != float64(half.Float32()) {
			t.Fatalf("%#04x: got %v, %v, want %v", bits, got, err, half)
		}
	}
}

func TestDecodeSaysWhatIsWrong(t *testing.T) {
	for _, c := range []struct {
		element    Element
		blob, want string
	}{
		{Float32, "0000c03f", "vector has 4 bytes, expected 8 (2 elements of type FLOAT32)"},
		{Float16, "0000000000", "vector has 5 bytes, expected 4 (2 elements of type FLOAT16)"},
		{Float32, "00000000" + "0000c07f", "vector element 1 is NaN, expected a finite number"},
		{Float32, "000080ff" + "00000000", "vector element 0 is -Inf, expected a finite number"},
		{Float64, "0000000000000000" + "000000000000f07f", "vector element 1 is +Inf, expected a finite number"},
		{Float64, "000000000000f87f" + "0000000000000000", "vector element 0 is NaN, expected a finite number"},
		{Float16, "0000" + "007c", "vector element 1 is +Inf, expected a finite number"},
		{Float16, "017c" + "0000", "vector element 0 is NaN, expected a finite number"},
		{BFloat16, "0000" + "80ff", "vector element 1 is -Inf, expected a finite number"},
		{BFloat16, "817f" + "0000", "vector element 0 is NaN, expected a finite number"},
	} {
		got, err := decodeHex(t, c.element, nil, c.blob)
		require.EqualError(t, err, c.want)
		require.Empty(t, got)
	}
}

func TestRoundChoosesTheNearestValue(t *testing.T) {
	for _, c := range []struct {
		element Element
		x, want float64
	}{
		{Float64, 0.1, 0.1},
		{Float64, math.MaxFloat64, math.MaxFloat64},
		{Float32, 0.1, float64(float32(0.1))},
		{Float32, 3.4028235e38, math.MaxFloat32},
		{Float32, 1e-300, 0},
		{Float16, 65519.999, 65504},
		{Float16, 2049, 2048},
		{Float16, 2051, 2052},
		{Float16, 2049.0000001, 2050}, // rounding twice would give 2048
		{BFloat16, -257, -256},
		{BFloat16, 257.00000001, 258},
		{BFloat16, 0x1.8p-133, 0x1p-132},
		{BFloat16, 0x1.fefp127, 0x1.fep127},
	} {
		v := []float64{c.x}
		require.NoError(t, Space{Dimensions: 1, Element: c.element}.Round(v))
		require.Equal(t, c.want, v[0], "%v as %s", c.x, c.element)
	}
}

func TestRoundAgreesWithTheConversions(t *testing.T) {
	random := seeds.Rand(t)
	for range 2000 {
		x := math.Ldexp(random.Float64()*2-1, random.IntN(280)-155)
		half := float32(math.Ldexp(random.Float64()*2-1, random.IntN(44)-28))
		v := []float64{x, float64(half)}
		require.NoError(t, Space{Dimensions: 1, Element: Float32}.Round(v[:1]))
		require.NoError(t, Space{Dimensions: 1, Element: Float16}.Round(v[1:]))
		require.Equal(t, []float64{float64(float32(x)), float64(float16.Fromfloat32(half).Float32())}, v)
	}
}

func TestRoundSaysWhatIsWrong(t *testing.T) {
	round := func(element Element, v ...float64) error { return Space{Dimensions: 2, Element: element}.Round(v) }
	require.EqualError(t, round(Float64, 1, 2, 3), "vector has 3 elements, expected 2")
	require.EqualError(t, round(Float32, 1), "vector has 1 elements, expected 2")
	require.EqualError(t, round(Float64, 1, math.Inf(1)), "vector element 1 is +Inf, expected a finite number")
	require.EqualError(t, round(Float32, math.NaN(), 1), "vector element 0 is NaN, expected a finite number")
	require.EqualError(t, round(Float16, 1, -65520),
		"vector element 1 is -65520, which is out of range for FLOAT16 (at most 65504 in magnitude)")
	require.ErrorContains(t, round(Float32, 1, 0x1.ffffffp127), "out of range for FLOAT32")
	require.ErrorContains(t, round(Float32, 1, math.MaxFloat64), "out of range for FLOAT32")
	require.ErrorContains(t, round(BFloat16, 1, 0x1.ffp127), "out of range for BFLOAT16")
}
