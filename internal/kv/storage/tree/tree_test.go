package tree

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

// testNodes implements Nodes with a map, and fails the test on any access to a missing node.
type testNodes struct {
	t     testing.TB
	nodes map[uint32][]byte
	last  uint32
	inner map[uint32]bool // nodes that were allocated as inner nodes
}

func (n *testNodes) Node(id uint32) []byte {
	b, ok := n.nodes[id]
	if !ok {
		n.t.Fatalf("node %d does not exist", id)
	}
	return b
}
func (n *testNodes) Edit(id uint32) []byte      { return n.Node(id) }
func (n *testNodes) Put(id uint32, body []byte) { n.Node(id); n.nodes[id] = body }
func (n *testNodes) New(body []byte, isInner bool) uint32 {
	if n.inner == nil {
		n.inner = map[uint32]bool{}
	}
	n.last++
	n.nodes[n.last], n.inner[n.last] = body, isInner
	return n.last
}
func (n *testNodes) Free(id uint32) { n.Node(id); delete(n.nodes, id) }

var byHash = Order{By: ByHash, Seed: 5}

// TestTreeMatchesSliceModel applies the same random edits to a tree and a slice.
func TestTreeMatchesSliceModel(t *testing.T) {
	for _, order := range []struct {
		name string
		key  Order
	}{{"none", Order{}}, {"hash", byHash}, {"bytes", Order{By: ByBytes}}} {
		t.Run(order.name, func(t *testing.T) {
			for seed := range long.Pick[uint64](1, 6) {
				random := rand.New(rand.NewPCG(seed, 7))
				s := &testNodes{t: t, nodes: map[uint32][]byte{}}
				tr := &Tree{Nodes: s, Order: order.key}
				var model [][]byte
				steps := 3000
				for i := range steps {
					grows := i/1000%2 == 0
					model = randomEdit(t, random, tr, model, grows)
					if i%50 == 0 {
						requireSameElements(t, tr, model)
					}
				}
				requireSameElements(t, tr, model)
				for tr.Count > 0 {
					from := random.IntN(int(tr.Count))
					n := 1 + random.IntN(int(tr.Count)-from)
					tr.RemoveRange(uint32(from), uint32(n))
					model = slices.Delete(model, from, from+n)
					requireSameElements(t, tr, model)
				}
				require.Empty(t, s.nodes, "all nodes should be freed")
			}
		})
	}
}

func randomEdit(t *testing.T, random *rand.Rand, tr *Tree, model [][]byte, grows bool) [][]byte {
	t.Helper()
	length := random.IntN(40)
	if len(model)/300%2 == 0 && random.IntN(100) > 0 { // nearly all elements of a leaf have the same length
		length = 12
	}
	if random.IntN(60) == 0 {
		length = random.IntN(3000)
	}
	element := make([]byte, length)
	for i := range element {
		element[i] = byte('a' + random.IntN(3))
	}
	at := random.IntN(len(model) + 1)
	switch random.IntN(6) { // often at an end
	case 0:
		at = 0
	case 1:
		at = len(model)
	}
	if grows || random.IntN(4) == 0 || len(model) == 0 {
		if !tr.isSorted() {
			p := tr.At(uint32(at))
			tr.Insert(&p, element)
			return slices.Insert(model, at, element)
		}
		key := tr.Order.AppendKey(nil, element)
		at, exists := slices.BinarySearchFunc(model, key, func(e, k []byte) int { return bytes.Compare(tr.Order.AppendKey(nil, e), k) })
		p, found := tr.Seek(key)
		require.Equal(t, exists, found)
		if found {
			require.Equal(t, at, int(tr.Rank(&p)))
			tr.Replace(&p, element)
			return model
		}
		tr.Insert(&p, element)
		return slices.Insert(model, at, element)
	}
	at = min(at, len(model)-1)
	p := tr.At(uint32(at))
	require.True(t, tr.SkipLeafEnd(&p))
	require.Equal(t, at, int(tr.Rank(&p)))
	if !tr.isSorted() && random.IntN(3) == 0 {
		tr.Replace(&p, element)
		model[at] = element
		return model
	}
	tr.Remove(&p)
	return slices.Delete(model, at, at+1)
}

func requireSameElements(t *testing.T, tr *Tree, model [][]byte) {
	t.Helper()
	require.Equal(t, len(model), int(tr.Count))
	i := 0
	tr.Each(0, func(e []byte) bool {
		if !bytes.Equal(e, model[i]) {
			t.Fatalf("element %d of %d is %q, not %q", i, len(model), e, model[i])
		}
		i++
		return true
	})
	require.Equal(t, len(model), i)
	tr.EachBack(uint32(max(0, i-1)), func(e []byte) bool {
		i--
		require.Equal(t, string(model[i]), string(e))
		return true
	})
	require.Zero(t, i)
	bytes := 0
	tr.EachLeaf(func(elements Elements) {
		require.True(t, ValidElements(elements))
		for offset := 0; offset < len(elements); i++ {
			var e []byte
			e, offset = elements.At(offset)
			require.Equal(t, string(model[i]), string(e))
		}
		bytes += len(elements)
	})
	require.Len(t, model, i)
	require.True(t, tr.IsLargerThan(bytes-1) == (bytes > 0) && !tr.IsLargerThan(bytes), "%d bytes", bytes)
	if tr.Node != 0 {
		checkStructure(t, tr, tr.Node, tr.Height, int(tr.Count))
	}
}

// checkStructure checks the structural invariants of a subtree.
func checkStructure(t *testing.T, tr *Tree, id uint32, height uint8, count int) {
	t.Helper()
	require.Equal(t, height > 0, tr.Nodes.(*testNodes).inner[id], "the node was allocated as the wrong kind")
	if height == 0 {
		l := leaf(tr.Nodes.Node(id))
		require.Equal(t, count, l.len())
		require.Positive(t, count)
		require.Len(t, l, l.offsetOf(count))
		require.False(t, l.isFull(tr.maxLeaf()), "overfull leaf: %d elements in %d bytes", l.len(), len(l))
		return
	}
	n := inner(tr.Nodes.Node(id))
	require.Positive(t, n.len())
	require.LessOrEqual(t, n.len(), maxChildren)
	for i := range n.len() {
		checkStructure(t, tr, n.child(i), height-1, int(n.count(i)))
		count -= int(n.count(i))
	}
	require.Zero(t, count)
}

func BenchmarkInsert(b *testing.B) {
	for _, size := range []int{10_000, 1_000_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			s := &testNodes{t: b, nodes: map[uint32][]byte{}}
			tr := &Tree{Nodes: s, Order: byHash}
			element := make([]byte, 16)
			put := func(i int) {
				binary.BigEndian.PutUint64(element, uint64(i))
				if p, found := tr.Seek(byHash.AppendKey(nil, element)); !found {
					tr.Insert(&p, element)
				}
			}
			for i := range size {
				put(i)
			}
			for i := 0; b.Loop(); i++ {
				put(i % size)
			}
		})
	}
}

// TestNamesOfAllLengthsAreFound seeks names that exist, and names that differ from them in one byte.
func TestNamesOfAllLengthsAreFound(t *testing.T) {
	for named, element := range map[Naming]func(name []byte) []byte{
		Whole:      func(name []byte) []byte { return name },
		AfterScore: func(name []byte) []byte { return append(AppendScore(nil, 7), name...) },
		Field: func(name []byte) []byte {
			return append(append(binary.AppendUvarint(nil, uint64(len(name))<<1), name...), "value"...)
		},
	} {
		tr := &Tree{Nodes: &testNodes{t: t, nodes: map[uint32][]byte{}}, Order: Order{By: ByHash, Named: named, Seed: 5}}
		name := func(length int, last string) []byte { return append(bytes.Repeat([]byte{'n'}, length), last...) }
		var p Cursor
		for length := range 200 {
			require.False(t, tr.SeekName(&p, name(length, "1")))
			tr.Insert(&p, element(name(length, "1")))
		}
		for length := range 200 {
			require.True(t, tr.SeekName(&p, name(length, "1")), "%d: %d bytes", named, length)
			require.Equal(t, element(name(length, "1")), p.Element())
			require.False(t, tr.SeekName(&p, name(length, "2")))
		}
		require.False(t, tr.SeekName(&p, nil))
		tr.Insert(&p, element(nil))
		require.True(t, tr.SeekName(&p, nil))
	}
}

// TestPushPopAtEndsCopiesNoNodes checks that a push and pop next to a full leaf do not copy any existing node.
func TestPushPopAtEndsCopiesNoNodes(t *testing.T) {
	s := &testNodes{t: t, nodes: map[uint32][]byte{}}
	tr := &Tree{Nodes: s}
	element := make([]byte, 16)
	for range 64 * 191 { // all nodes are full
		tr.Append(element)
	}
	before := maps.Clone(s.nodes)
	for _, rank := range []uint32{0, tr.Count} {
		p := tr.At(rank)
		tr.Insert(&p, element)
		for id, body := range before {
			require.Same(t, &body[0], &s.nodes[id][0], "node %d was copied", id)
		}
		p = tr.At(min(rank, tr.Count-1))
		require.True(t, tr.SkipLeafEnd(&p))
		tr.Remove(&p)
		require.Len(t, s.nodes, len(before))
	}
}
