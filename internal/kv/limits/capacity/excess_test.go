package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWritesThatWorkOnAFullNodeReachThePartitionsInTurn(t *testing.T) {
	l := New("a", 128*mib)
	admitted := func(data int64) (n int) {
		for p := range uint32(16) {
			l.Update(leading(p, data/16), Garbage{})
		}
		for p := range uint32(16) {
			if l.AdmitExcess(0, p, 2*mib, Urgency{}).Outcome == Admit {
				n++
			}
		}
		return n
	}
	require.Equal(t, 16, admitted(0))
	require.Equal(t, 2, admitted(128*mib))
	require.Equal(t, Wait, l.AdmitExcess(0, 15, 2*mib, Urgency{}).Outcome)
	require.Equal(t, Admit, l.AdmitExcess(0, 15, 2*mib, Urgency{Overdue: true}).Outcome)
	require.Zero(t, admitted(133*mib))
	require.Equal(t, Refuse, l.AdmitExcess(0, 0, 1, Urgency{}).Outcome)
}
