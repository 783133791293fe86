package ring

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSplitPartitionsMoveOnlyToNewNodes(t *testing.T) {
	list := members(3)
	before := assign(nil, list, 16, 3)
	ranges := make([]Range, 32)
	for p := range 16 {
		ranges[p], ranges[16+p] = Range{p * 1024, (p + 1) * 1024}.Halves()
	}
	halves := append(slices.Clone(before), before...) // a child partition starts on its parent's nodes
	in := AssignInput{Previous: halves, Members: list, VirtualNodes: 128, Ranges: ranges, ReplicationFactor: 3}
	require.Zero(t, Moves(halves, Assign(in)))

	in.Members = members(6)
	after := Assign(in)
	requireValid(t, after, in.Members, 32, 3)
	requireBalanced(t, after, in.Members, 32, 3)
	require.Equal(t, 3*32/2, Moves(halves, after))

	in.Previous = nil
	r := New(in.Members, 128)
	require.Equal(t, r.PreferenceAt(512)[0], Assign(in)[16][0], "a partition's ring position is that of its first slot")
}
