package store

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sortedPieces returns the pieces of a sorted snapshot with their scopes, and checks that they add up to the store's state.
func sortedPieces(t *testing.T, s *Store) (pieces []string) {
	sn := s.Snapshot()
	defer sn.Release()
	sn.Sort()
	var written bytes.Buffer
	_, err := sn.WriteTo(&written)
	require.NoError(t, err)
	var joined []byte
	require.NoError(t, Divide(&written, func(scope, piece []byte) error {
		pieces, joined = append(pieces, string(scope)+"/"+string(piece)), append(joined, piece...)
		return nil
	}))
	require.Equal(t, s.Hash(), mustRestore(t, joined).Hash())
	return pieces
}

func TestPiecesAreTheSameOnEveryReplica(t *testing.T) {
	warm, cold := spilledPair(t)
	for _, s := range []*Store{warm, cold} {
		s.StartAtRevision(1 << 40) // the older versions then differ only in bits that the sort does not keep beside the locations
		s.Set([]byte("long"), make([]byte, 2*snapshotBuffered), 0)
		s.SetUsers(1, bytes.Repeat([]byte("u"), 3*maxPiece))
	}
	want := sortedPieces(t, warm)
	require.True(t, slices.Equal(want, sortedPieces(t, cold)), "with cold values")
	require.True(t, slices.Equal(want, sortedPieces(t, mustRestore(t, snapshotBytes(t, cold)))), "with other leaves and another index")
}

func TestUnchangedPiecesKeepTheirOrder(t *testing.T) {
	s := New(goldenSeed)
	fillMixed(s, 3000, 8000)
	before := sortedPieces(t, s)
	for i := range 30 {
		s.Set(fmt.Append(nil, "key", 100*i), []byte("changed"), 0)
	}
	it, _ := s.Get([]byte("list")) // it becomes newer than the set
	c := it.Collection()
	list := s.Tree(nil, List, 0, c.Trees[0])
	list.Append([]byte("new"))
	c.Trees[0] = list.Root
	s.Put([]byte("list"), List, &c, 0)

	size, added := len(strings.Join(before, "")), 0
	for _, p := range sortedPieces(t, s) {
		if i := slices.Index(before, p); i >= 0 {
			before = before[i+1:]
		} else {
			added += len(p)
		}
	}
	require.Less(t, added, size/25)
}

func TestDivideRejectsADamagedSnapshot(t *testing.T) {
	s := New(goldenSeed)
	fillMixed(s, 20, 20)
	intact := snapshotBytes(t, s)
	for i := 0; i < len(intact); i += 7 {
		flipped := bytes.Clone(intact)
		flipped[i] ^= 1
		for _, b := range [][]byte{flipped, intact[:i]} {
			require.Error(t, Divide(bytes.NewReader(b), func(_, _ []byte) error { return nil }), "at byte %d", i)
		}
	}
}
