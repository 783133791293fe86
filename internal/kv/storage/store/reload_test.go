package store

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func TestReloadMakesAStoreEqualToASnapshot(t *testing.T) {
	const pieceBytes = 16 << 10
	want := mustRestore(t, goldenSnapshot(t))
	want.Incoming.Discard()
	want.Staging.values = nil
	for name := range want.AllMetadata(Replication) {
		want.PutMetadata(Replication, name, nil)
	}
	fillMixed(want, 300, 2000)
	putSortedSet(want, []byte("sorted"), 2000)

	got, pieces := New(goldenSeed+1), 0
	fillMixed(got, 400, 10)
	got.PutMetadata(Scripts, "gone", []byte("return 1"))
	got.SetAccess(Advancing)
	require.NoError(t, DivideSnapshot(bytes.NewReader(snapshotBytes(t, want)), pieceBytes, func(piece []byte) error {
		require.Less(t, len(piece), pieceBytes+snapshotBuffered)
		got, pieces = mustRestore(t, snapshotBytes(t, got)), pieces+1 // a replica can restart between any two
		return got.Reload(piece)
	}))
	require.Greater(t, pieces, 10)
	want.SetAccess(Advancing)
	require.Equal(t, want.Hash(), got.Hash())
	requireInvariants(t, got)
}

func TestCorruptSnapshotHasNoLastPiece(t *testing.T) {
	s := New(goldenSeed)
	s.Set([]byte("key"), []byte("value"), 0)
	snapshot := bytes.Replace(snapshotBytes(t, s), []byte("value"), []byte("valuE"), 1)
	err := DivideSnapshot(bytes.NewReader(snapshot), 1<<20, func([]byte) error {
		t.Error("the only piece was emitted")
		return nil
	})
	require.ErrorIs(t, err, ErrCorrupt)
}

func TestEmptyStoreAbsorbsAChildWithoutItsKeys(t *testing.T) {
	s := New(goldenSeed)
	fillMixed(s, 100, 10)
	lower, upper := ring.AllSlots.Halves()
	s.Split(lower, upper, 1)
	require.NoError(t, s.Reload(append(ClearPiece(), ChildPiece(1, upper, 7)...)))
	require.NoError(t, s.Absorb())
	require.True(t, s.Slots.OwnsAll())
	require.Zero(t, s.Len())
}

// An entry that starts a reload is undone if an earlier command in it has missed.
func TestRollbackUndoesTheSeedOfAReload(t *testing.T) {
	s := New(goldenSeed + 1)
	fillMixed(s, 100, 10)
	want := snapshotBytes(t, s)
	s.Begin()
	require.NoError(t, DivideSnapshot(bytes.NewReader(snapshotBytes(t, New(goldenSeed))), 1<<20, s.Reload))
	s.Rollback()
	require.Equal(t, want, snapshotBytes(t, s))
}
