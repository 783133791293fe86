package store

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func requireUsers(t *testing.T, s *Store, revision uint64, document string) {
	t.Helper()
	got, b := s.Users()
	require.Equal(t, revision, got)
	require.Equal(t, document, string(b))
}

// TestUsersAreStateButNotKeys checks that the user list survives Clear and is invisible to key operations.
func TestUsersAreStateButNotKeys(t *testing.T) {
	s := New(1)
	s.Feed.KeepHistory(1 << 10)
	s.Set([]byte("k"), []byte("v"), 0)
	requireUsers(t, s, 0, "")
	before := s.Hash()
	encoded := []byte("first")
	s.SetUsers(1, encoded)
	copy(encoded, "other")
	requireUsers(t, s, 1, "first")
	require.NotEqual(t, before, s.Hash())
	require.Equal(t, 1, s.Len())
	require.EqualValues(t, 1, s.Revision())
	require.True(t, s.Feed.Changes(1, func(Change) bool { t.Fatal("a user change was reported as a key change"); return false }))

	frozen := s.Snapshot()
	defer frozen.Release()
	s.SetUsers(2, []byte("second"))
	s.Clear()
	requireUsers(t, s, 2, "second")
	require.EqualValues(t, 1, frozen.users.revision)
	again := mustRestore(t, snapshotBytes(t, s))
	requireUsers(t, again, 2, "second")
	require.Equal(t, s.Hash(), again.Hash())
}
