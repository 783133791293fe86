package command

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDoubleFormatMatchesRedis(t *testing.T) {
	for f, text := range map[float64]string{
		0: "0", -3: "-3", 0.1: "0.1", 1.0 / 3: "0.3333333333333333", 1e17: "100000000000000000", 1e19: "1e+19", 3e20: "3e+20",
		0.0001: "0.0001", 0.000012: "0.000012", 1e-7: "1e-7", 1.5e300: "1.5e+300", -2.5e-10: "-2.5e-10",
		4611686018427387904: "4611686018427387904",
		math.Inf(1):         "inf", math.Inf(-1): "-inf", math.Copysign(0, -1): "-0", 12345678901234567890: "12345678901234567000",
	} {
		require.Equal(t, text, string(AppendDouble(nil, f)))
	}
}
