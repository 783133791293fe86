package store

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

// editLists calls f for each of many lists in turn, so that their leaves share the pages of the node table.
func editLists(s *Store, f func(*tree.Tree)) {
	for i := range 64 {
		key := fmt.Append(nil, "list", i)
		if !s.Slots.Owns(key) {
			continue
		}
		var c Collection
		if it, ok := s.Get(key); ok {
			c = it.Collection()
		}
		list := s.Tree(key, List, 0, c.Trees[0])
		f(&list)
		c.Trees[0] = list.Root
		s.Put(key, List, &c, 0)
	}
}

func TestHalvesOfASplitFreeTheirPartsOfTheNodeTable(t *testing.T) {
	warm, cold := New(goldenSeed), newTiered(volumeIn(t, crashfs.New(), "/values"))
	for i := range 100 {
		for _, s := range []*Store{warm, cold} {
			editLists(s, func(list *tree.Tree) { list.Append(fmt.Appendf(nil, "%01000d", i)) })
		}
		if i == 80 {
			require.NoError(t, cold.SpillAll())
		}
	}
	require.False(t, cold.Tiering.ShouldPackNodes())
	pages := len(cold.nodes.pages)
	low, high := ring.AllSlots.Halves()
	warmHalves, coldHalves := []*Store{warm, warm.Split(low, high, 1)}, []*Store{cold, cold.Split(low, high, 1)}
	for i, s := range coldHalves {
		require.False(t, s.Tiering.ShouldPackNodes(), "before it is pruned")
		for _, s := range []*Store{s, warmHalves[i]} {
			s.Slots.Prune(math.MaxInt)
			s.Reclaim(math.MaxInt)
		}
		bytes, coldBytes := s.Bytes(), s.Tiering.ColdBytes()
		s.Tiering.PackNodes()
		require.Less(t, len(s.nodes.pages), pages*2/3)
		require.Equal(t, bytes, s.Bytes())
		require.Equal(t, coldBytes, s.Tiering.ColdBytes())
		require.Equal(t, warmHalves[i].Hash(), s.Hash())

		for _, s := range []*Store{s, warmHalves[i]} {
			editLists(s, func(list *tree.Tree) {
				list.RemoveRange(10, 85)
				list.Append([]byte("last"))
			})
		}
		require.Equal(t, warmHalves[i].Hash(), s.Hash())
	}
}

// coldLists returns a store whose memory is mostly its node table.
func coldLists(t *testing.T) *Store {
	s := newTiered(volumeIn(t, crashfs.New(), "/values"))
	element := make([]byte, 1000)
	editLists(s, func(list *tree.Tree) {
		for range 300 {
			list.Append(element)
		}
	})
	require.NoError(t, s.SpillAll())
	s.Slots.Set(ring.AllSlots, 0)
	return s
}

func TestSplitsInQuickSuccessionDoNotMultiplyTheNodeTable(t *testing.T) {
	stores := []*Store{coldLists(t)}
	before := stores[0].nodes.bytes()
	for range 3 {
		for _, s := range stores {
			low, high := s.splitLeftovers.own.Halves()
			stores = append(stores, s.Split(low, high, 1))
		}
		var held, counted int64
		for _, s := range stores {
			held, counted = held+s.nodes.bytes(), counted+s.Usage().Live-s.arena.allocated-s.slots.memory()
		}
		require.Less(t, held, before*5/2)
		require.Less(t, counted, before*5/4)
	}
}

func TestSizeAfterASplitIsEstimatedUntilTheNodeTableIsPacked(t *testing.T) {
	s := coldLists(t)
	before := s.nodes.bytes()
	low, high := ring.AllSlots.Halves()
	s.Split(low, high, 1)
	s.Slots.Prune(math.MaxInt)
	s.Reclaim(math.MaxInt)
	require.True(t, s.Usage().Estimated)
	s.Tiering.PackNodes()
	require.False(t, s.Usage().Estimated)
	require.Less(t, s.nodes.bytes(), before*2/3)
}

func TestPackingWaitsNeitherForSnapshotsNorForReclaim(t *testing.T) {
	s := coldLists(t)
	low, high := ring.AllSlots.Halves()
	s.Split(low, high, 1)
	s.Slots.Prune(math.MaxInt)
	hash, snapshot := s.Hash(), s.Snapshot()
	defer snapshot.Release()
	require.True(t, s.HasGarbageTrees())
	s.Tiering.PackNodes()
	require.False(t, s.HasGarbageTrees())
	require.Equal(t, hash, s.Hash())

	editLists(s, func(list *tree.Tree) { list.RemoveRange(10, 250) })
	var written bytes.Buffer
	_, err := snapshot.WriteTo(&written)
	require.NoError(t, err)
	restored := New(0)
	require.NoError(t, restored.Restore(&written))
	require.Equal(t, hash, restored.Hash())
}
