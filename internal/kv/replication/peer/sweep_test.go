package peer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSweepOfManyCallsIsShortUnlessSomeMatch(t *testing.T) {
	m := NewMux(&wire{}, 0)
	r := &recorder{mux: m}
	for range 10 * sweepSample {
		require.NoError(t, r.call("a", nil))
	}
	checked := 0
	m.Sweep(r, func(Call) bool { checked++; return false })
	require.Equal(t, sweepSample, checked)
	m.Sweep(r, func(c Call) bool { return c.ID%2 == 0 })
	require.Equal(t, 5*sweepSample, m.Pending(r))
}
