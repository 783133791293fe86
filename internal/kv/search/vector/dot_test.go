package vector

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/seeds"
)

func wideDot(code []byte, levels []int16) (sum int64) {
	for i, level := range levels {
		sum += int64(int8(code[i])) * int64(level)
	}
	return sum
}

func TestKernelsAgreeAtEveryLengthAndAlignment(t *testing.T) {
	random := seeds.Rand(t)
	code, levels := make([]byte, 600), make([]int16, 600)
	for i := range code {
		code[i], levels[i] = byte(random.Uint32()), int16(random.Uint32())
	}
	for length := 0; length <= 400; length += kernelWidth {
		for offset := range 33 {
			code, levels := code[offset:][:length], levels[2*offset+1:][:length]
			require.EqualValues(t, wideDot(code, levels), dotGeneric(code, levels), "length %d", length)
			require.Equal(t, dotGeneric(code, levels), dot(code, levels, nil), "length %d", length)
		}
	}
}

func TestTheLargestProductFitsInto32Bits(t *testing.T) {
	for _, dimensions := range []int{512, 528, 4096, MaxDimensions} {
		direction := slices.Repeat([]float32{float32(1 / math.Sqrt(float64(dimensions)))}, dimensions)
		levels := make([]int16, dimensions)
		quantize(levels, direction, queryFactor(direction), 1)
		for _, level := range []int8{codeLevels, -codeLevels} {
			code := slices.Repeat([]byte{byte(level)}, dimensions)
			want := wideDot(code, levels)
			require.InEpsilon(t, math.MaxInt32, math.Abs(float64(want)), 0.01)
			require.Equal(t, want, int64(dotGeneric(code, levels)))
			require.Equal(t, want, int64(dot(code, levels, nil)))
		}
	}
}
