package tree

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCopyIsIndependent(t *testing.T) {
	for _, order := range []Order{{}, byHash} {
		random := rand.New(rand.NewPCG(1, 2))
		s := &testNodes{t: t, nodes: map[uint32][]byte{}}
		tr := &Tree{Nodes: s, Order: order}
		var model [][]byte
		for range 999 {
			model = randomEdit(t, random, tr, model, true)
		}
		require.Positive(t, tr.Height)
		copied, changed := &Tree{Root: tr.Copy(), Nodes: s, Order: order}, slices.Clone(model)
		requireSameElements(t, copied, model)
		for range 500 {
			changed = randomEdit(t, random, copied, changed, false)
		}
		requireSameElements(t, copied, changed)
		requireSameElements(t, tr, model)
		copied.RemoveRange(0, copied.Count)
		requireSameElements(t, tr, model)
		tr.RemoveRange(0, tr.Count)
		require.Empty(t, s.nodes)
		require.Zero(t, tr.Copy())
	}
}
