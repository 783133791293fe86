package ring

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// rotated returns the holders of 64 partitions, each of which begins one node after the last.
func rotated(nodes, rf int) [][]string {
	list, holders := members(nodes), make([][]string, 64)
	for p := range holders {
		for i := range min(rf, nodes) {
			holders[p] = append(holders[p], list[(p+i)%nodes].ID)
		}
	}
	return holders
}

func TestLeadersAreEven(t *testing.T) {
	for nodes := 1; nodes <= 12; nodes++ {
		for rf := 1; rf <= 3; rf++ {
			holders, count := rotated(nodes, rf), map[string]int{}
			for p, leader := range Leaders(holders, nil, nil) {
				require.Contains(t, holders[p], leader)
				count[leader]++
			}
			for _, m := range members(nodes) {
				require.InDelta(t, 64/float64(nodes), count[m.ID], 1, "%s of %d nodes, RF %d", m.ID, nodes, rf)
			}
		}
	}
}

func TestLeadersMoveOnlyForBalance(t *testing.T) {
	before := Leaders(rotated(3, 3), nil, nil)
	moved := 0
	for p, leader := range Leaders(rotated(4, 4), before, nil) {
		if leader != before[p] {
			require.Equal(t, "n3", leader)
			moved++
		}
	}
	require.Equal(t, 16, moved)
}

func TestLeadersSkipsIneligibleNodes(t *testing.T) {
	holders := rotated(4, 3)
	for p, leader := range Leaders(holders, Leaders(holders, nil, nil), func(n string) bool { return n != "n2" }) {
		require.Contains(t, holders[p], leader)
		require.NotEqual(t, "n2", leader)
	}
	require.Equal(t, make([]string, 64), Leaders(holders, nil, func(string) bool { return false }))
}
