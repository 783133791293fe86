package command

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSortFirstEqualsTheStartOfAFullSort(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		s := make([]int, random.IntN(3*maxInsertionSorted))
		for i := range s {
			s[i] = random.IntN(len(s))
		}
		n := random.IntN(2 * maxInsertionSorted)
		want := slices.Clone(s)
		slices.Sort(want)
		require.Equal(t, want[:min(n, len(s))], SortFirst(s, n, cmp.Compare))
	}
}
