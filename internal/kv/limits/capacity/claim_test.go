package capacity

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// leaders is a cluster in which node i leads partition i and follows the others.
type leaders []*Ledger

func newLeaders(count int, limit int64) (all leaders) {
	for i := range count {
		l := New(fmt.Sprint(i), limit)
		for p := range uint32(count) {
			l.Update(follower(p, 0), Garbage{})
		}
		l.Update(leading(uint32(i), 0), Garbage{})
		all = append(all, l)
	}
	all.exchange(0)
	return all
}

// exchange delivers one report of each node. The reports cross.
func (ls leaders) exchange(now int64) {
	sent := map[int]Report{}
	for i, l := range ls {
		l.Announce(now, func(b []byte) { sent[i], _ = Decode(b) })
	}
	for i, r := range sent {
		for j, l := range ls {
			if j != i {
				l.Receive(now, r.Name, r)
			}
		}
	}
}

func TestLeadersDoNotAdmitLargeWritesIntoTheSameCapacity(t *testing.T) {
	all, decided := newLeaders(3, 100*mib), map[int]Outcome{}
	for round := int64(1); len(decided) < len(all); round++ {
		now := round * minReportInterval
		require.Less(t, now, claimTimeout)
		for i, l := range all {
			if _, done := decided[i]; done {
				continue
			}
			if v := l.Admit(now, Demand{Partition: uint32(i), Growth: 40 * mib}, Urgency{}); v.Outcome != Wait {
				if decided[i] = v.Outcome; v.Outcome == Admit {
					l.Update(leading(uint32(i), 40*mib), Garbage{})
				}
			}
		}
		all.exchange(now)
	}
	require.Equal(t, map[int]Outcome{0: Admit, 1: Admit, 2: Refuse}, decided)
}

func TestClaimsEndWithoutAnswerOrWrite(t *testing.T) {
	l, large := newLeaders(2, 100*mib)[0], Demand{Growth: 90 * mib}
	require.Equal(t, Wait, l.Admit(1, large, Urgency{}).Outcome)
	require.Equal(t, Wait, l.Admit(2, Demand{Payload: 20 * mib}, Urgency{}).Outcome, "the claim counts as in flight")
	l.Tick(2 + claimTTL)
	require.Equal(t, Admit, l.Check(2+claimTTL, Demand{Payload: 20 * mib}, Urgency{}).Outcome, "the write has given up")

	require.Equal(t, Wait, l.Admit(second, large, Urgency{}).Outcome)
	require.Equal(t, Wait, l.Admit(second+claimTimeout, large, Urgency{}).Outcome, "the peer may only be busy")
	require.Equal(t, Admit, l.Admit(second+claimTimeout, large, Urgency{Overdue: true}).Outcome, "a silent peer causes no refusal")
}

func TestClaimDoesNotWaitForAReplacedLeader(t *testing.T) {
	l, large := newLeaders(2, 100*mib)[0], Demand{Growth: 90 * mib}
	require.Equal(t, Wait, l.Admit(second, large, Urgency{}).Outcome)
	l.Update(leading(1, 0), Garbage{})
	require.Equal(t, Admit, l.Admit(second+1, large, Urgency{}).Outcome)
}
