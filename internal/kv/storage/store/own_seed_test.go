package store

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

const absorbedElements = 2000

// withAbsorbedSet returns a store that has absorbed one with another seed, and the elements of the key "set" in the order that it had
// there.
func withAbsorbedSet(t *testing.T) (s *Store, order []string) {
	child := New(goldenSeed + 1)
	fillMixed(child, 0, absorbedElements)
	child.Set([]byte("deleted"), nil, 0)
	child.Delete([]byte("deleted"))
	lower, upper := ring.AllSlots.Cut(1)
	child.Slots.Set(upper, ring.ChildExtent(upper))
	s = New(goldenSeed)
	s.Slots.Set(lower, ring.MaxHalvings)
	copyChild(t, s, child, 1<<10, func() {})
	require.NoError(t, s.Absorb())
	requireInvariants(t, s)
	return s, requireSet(t, child)
}

// requireSet checks that every element of the key "set" can be found, and returns them in order.
func requireSet(t *testing.T, s *Store) (order []string) {
	t.Helper()
	it, found := s.Get([]byte("set"))
	require.True(t, found)
	set := s.Tree([]byte("set"), Set, 0, it.Collection().Trees[0])
	for i := range absorbedElements {
		_, found := set.Seek(set.Order.AppendKey(nil, fmt.Appendf(nil, "element %0*d", 10+i%50, i)))
		require.True(t, found, "element %d", i)
	}
	set.Each(0, func(element []byte) bool {
		order = append(order, string(element))
		return true
	})
	return order
}

// Replicas, restores and standbys must agree on the order, because commands such as SPOP depend on it.
func TestAbsorbedTreesKeepTheirOrder(t *testing.T) {
	s, order := withAbsorbedSet(t)
	require.Equal(t, order, requireSet(t, s))
	require.True(t, s.SetSince([]byte("deleted"), 0), "a transaction that watches the key must still abort")
	require.Equal(t, order, requireSet(t, mustRestore(t, snapshotBytes(t, s))))

	distributed := New(0)
	_, err := Distribute(bytes.NewReader(snapshotBytes(t, s)), func([]byte) *Store { return distributed }, 0)
	require.NoError(t, err)
	require.Equal(t, order, requireSet(t, distributed))

	reloaded := New(0)
	require.NoError(t, DivideSnapshot(bytes.NewReader(snapshotBytes(t, s)), 1<<10, func(piece []byte) error {
		reloaded = mustRestore(t, snapshotBytes(t, reloaded))
		return reloaded.Reload(piece)
	}))
	require.Equal(t, order, requireSet(t, reloaded))

	lower, upper := ring.AllSlots.Cut(1)
	next := New(goldenSeed + 2)
	next.Slots.Set(lower, ring.MaxHalvings)
	copyChild(t, next, s.Split(lower, upper, 1), 1<<10, func() {})
	require.NoError(t, next.Absorb())
	require.Equal(t, order, requireSet(t, next))
}

// A workspace predicts the order from the seed of the destination.
func TestImportedTreesTakeTheSeedOfTheirStore(t *testing.T) {
	s, _ := withAbsorbedSet(t)
	want := New(goldenSeed)
	fillMixed(want, 0, absorbedElements)
	require.NoError(t, s.Import(s.Export([][]byte{[]byte("set")})))
	require.Equal(t, requireSet(t, want), requireSet(t, s))
	it, _ := s.Get([]byte("set"))
	require.Equal(t, tree.OwnSeed{}, it.Collection().Trees[0].Seed)
}

func TestSnapshotsOfAllBuildsWithAbsorbedTrees(t *testing.T) {
	golden.Read(t, "absorbed", func(t *testing.T) []byte {
		s, _ := withAbsorbedSet(t)
		s.Delete([]byte("list"))
		return snapshotBytes(t, s)
	}, func(t *testing.T, content []byte) {
		_, order := withAbsorbedSet(t)
		require.Equal(t, order, requireSet(t, mustRestore(t, content)))
	})
}
