package waiting

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyZeroTimeoutBlocksForever(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": math.MaxInt64, "-0": math.MaxInt64, "0e5": math.MaxInt64, "-5e-324": math.MaxInt64,
		"5e-324": time.Millisecond, "1e-18": time.Millisecond, "0.0001": time.Millisecond, "0.0011": 2 * time.Millisecond, "1": time.Second,
	} {
		require.Equal(t, want, timeoutOf([]byte(text)), text)
	}
}
