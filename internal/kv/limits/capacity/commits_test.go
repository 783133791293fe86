package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNodesTakeTurnsInTheOrderOfTheirTickets(t *testing.T) {
	all := newLeaders(3, 100*mib)
	var order []int
	for round := int64(1); len(order) < 2*len(all); round++ {
		require.Less(t, round, int64(100))
		now := round * minReportInterval
		var holders []int
		for i, l := range all {
			if l.RequestTurn(now) {
				holders = append(holders, i)
			}
		}
		require.LessOrEqual(t, len(holders), 1)
		if len(holders) == 1 && round%4 == 0 { // a turn lasts several rounds
			order = append(order, holders[0])
			all[holders[0]].EndTurn()
		}
		all.exchange(now)
	}
	require.Equal(t, []int{0, 1, 2, 0, 1, 2}, order)
}

func TestAFailedPeerDoesNotKeepTheTurn(t *testing.T) {
	all := newLeaders(2, 100*mib)
	all[0].RequestTurn(0)
	all.exchange(minReportInterval)
	l := all[1]
	require.False(t, l.RequestTurn(second))
	l.Tick(second + reportTTL)
	require.True(t, l.RequestTurn(second+reportTTL))

	l = newLeaders(2, 100*mib)[1] // its reports do not reach the peer
	require.False(t, l.RequestTurn(0))
	require.True(t, l.RequestTurn(reportTTL+1))
}

func TestCommitsWithoutTheTurnShareAQuarterOfTheSmallestBudget(t *testing.T) {
	all := newLeaders(2, 1024*mib)
	all[1].SetMemoryLimit(96 * mib) // a budget of 88 MiB
	all.exchange(second)
	l := all[0]
	l.Tick(second)
	require.True(t, l.ReserveCommit(second, 10*mib))
	require.False(t, l.ReserveCommit(second, 2*mib))
	l.ReleaseCommit(10 * mib)
	require.True(t, l.ReserveCommit(second, 2*mib))
}
