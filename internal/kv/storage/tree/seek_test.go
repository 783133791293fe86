package tree

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestSeekWithEqualScores seeks every element of a large tree, and a key just after it, when all, some or none of the
// scores are equal.
func TestSeekWithEqualScores(t *testing.T) {
	const n = 8000
	for _, equal := range []int{n, 100, 1} {
		element := func(i int, more string) []byte {
			return fmt.Appendf(AppendScore(nil, float64(i/equal)), "member:%05d%s", i, more)
		}
		tr := &Tree{Nodes: &testNodes{t: t, nodes: map[uint32][]byte{}}, Order: Order{By: ByBytes}}
		for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(n) {
			p, found := tr.Seek(element(i, ""))
			require.False(t, found)
			tr.Insert(&p, element(i, ""))
		}
		require.Greater(t, tr.Height, uint8(1))
		for i := range n {
			p, found := tr.Seek(element(i, ""))
			require.True(t, found)
			require.EqualValues(t, i, tr.Rank(&p))
			p, found = tr.Seek(element(i, "+"))
			require.False(t, found)
			require.EqualValues(t, i+1, tr.Rank(&p))
			p = tr.At(uint32(i))
			require.True(t, tr.SkipLeafEnd(&p))
			require.Equal(t, element(i, ""), p.Element())
		}
	}
}
