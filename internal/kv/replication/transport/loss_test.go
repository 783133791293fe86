package transport

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLossIsJudgedByTheRecentShare(t *testing.T) {
	at := segmentCounts{sent: math.MaxUint32 - 100, lost: math.MaxUint32 - 100}
	m := lossMeter{start: at}
	for i, step := range []struct {
		sent, lost int32
		want       bool
	}{
		{10_000, 500, false}, // a burst in a busy stream
		{60, -3, false},
		{8, 4, false}, // too few to tell
		{4, 1, true},
		{20, 0, true},
		{30, 4, false},
	} {
		at.sent += uint32(step.sent)
		at.lost += uint32(step.lost)
		require.Equal(t, step.want, m.observe(at), "step %d", i)
	}
}
