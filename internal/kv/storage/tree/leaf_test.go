package tree

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLeavesShrinkAfterRemoval(t *testing.T) {
	nodes := &testNodes{t: t, nodes: map[uint32][]byte{}}
	tree := Tree{Nodes: nodes}
	for range 5000 {
		tree.Append(make([]byte, 50))
	}
	for i := range uint32(2500) {
		p := tree.At(i)
		tree.Remove(&p)
	}
	held := 0
	for _, body := range nodes.nodes {
		held += cap(body)
	}
	require.Less(t, held, 2500*50*3/2, "half-empty leaves should release memory")
}
