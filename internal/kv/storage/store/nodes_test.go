package store

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// TestInnerNodesHaveSeparatePages checks that inner nodes never share a page with leaves, even after nodes have been
// freed.
func TestInnerNodesHaveSeparatePages(t *testing.T) {
	s := New(1)
	large := s.Tree(nil, Set, 0, tree.Root{})
	for i := range uint64(30_000) {
		member := binary.BigEndian.AppendUint64(nil, i)
		p, _ := large.Seek(large.Order.AppendKey(nil, member))
		large.Insert(&p, member)
		if i%3 == 2 {
			large.RemoveRange(uint32(i)%large.Count, 1)
		}
	}
	pages := map[uint32]bool{}
	var visit func(id uint32, height uint8)
	visit = func(id uint32, height uint8) {
		if height == 0 {
			require.False(t, pages[id/pageNodes], "leaf %d shares a page with inner nodes", id)
			return
		}
		pages[id/pageNodes] = true
		for _, child := range tree.Children(large.Nodes.Node(id)) {
			visit(child, height-1)
		}
	}
	visit(large.Node, large.Height)
	require.Len(t, pages, 1)
}
