package vector

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/seeds"
)

func TestACodeDoesNotUnderstateItsAngle(t *testing.T) {
	// The second element is so close to a whole level that rounding to float32 hides most of the error.
	random := seeds.Rand(t)
	for range 200 {
		v := []float64{codeLevels, float64(random.IntN(codeLevels)) + random.Float64()/1e5}
		code := Space{Dimensions: 2, Element: Float64}.AppendCode(nil, v)
		angle := math.Abs(math.Atan2(v[1], v[0]) - math.Atan2(float64(code[1]), float64(code[0])))
		require.GreaterOrEqual(t, float64(readHeader((*[headerSize]byte)(code[2:])).angle), angle, "%v", v)
	}
}

func TestAppendCodeOverwritesSpareCapacityAndDoesNotAllocate(t *testing.T) {
	space := Space{Dimensions: 100}
	buffer := space.AppendCode([]byte{7}, embeddings(seeds.Rand(t), 100, 1)[0])
	zero := make([]float64, 100)
	require.Zero(t, testing.AllocsPerRun(1, func() { buffer = space.AppendCode(buffer[:1], zero) }))
	require.Equal(t, append([]byte{7}, make([]byte, space.CodeSize())...), buffer)
}
