package transport

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLinkFlapsWhileItsFaultsAreFrequentAndRecent(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	var h faultHistory
	for _, second := range []int64{0, 40, 80, 110} {
		h.add(at(second))
		require.False(t, h.isFlapping(at(second)), second)
	}
	h.add(at(120))
	require.True(t, h.isFlapping(at(134)))
	require.False(t, h.isFlapping(at(135)))
}
