package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSplitCausesNoRefusal(t *testing.T) {
	l := New("a", 0)
	receive := func(replicas ...Replica) {
		r, ok := Decode((&Report{Name: "b", MemoryLimit: 64 * mib, Replicas: replicas}).Encode())
		require.True(t, ok)
		l.Receive(0, "b", r)
	}
	l.Update(leading(0, 60*mib), Garbage{})
	lower, upper := follower(0, 30*mib), follower(1, 30*mib)
	lower.Extent = 1
	receive(lower, upper)
	require.Equal(t, Admit, outcome(l, 0, 0), "the leader's size still includes the upper half")

	upper = follower(1, 40*mib)
	upper.Estimated = true
	receive(lower, upper)
	require.Equal(t, Wait, outcome(l, 0, 0))
	upper.Estimated = false
	receive(lower, upper)
	require.Equal(t, Refuse, outcome(l, 0, 0))
}
