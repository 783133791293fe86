package store

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func putEntries(s *Store, ns Namespace, entries map[string]string) {
	for name, value := range entries {
		s.PutMetadata(ns, name, []byte(value))
	}
}

func entriesOf(s *Store, ns Namespace) map[string]string {
	entries := map[string]string{}
	for name, value := range s.AllMetadata(ns) {
		entries[name] = string(value)
	}
	return entries
}

func TestIndexCatalogGoesWithTheSlotOfItsDatabaseInAMerge(t *testing.T) {
	s := New(1)
	lower, upper := ring.AllSlots.Halves() // with databases 0 to 7, and 8 to 15
	child := s.Split(lower, upper, 1)
	putEntries(s, Indexes, map[string]string{"\x00": "1 parent", "\x08": "9 copy", "\x09": "9 copy"})
	putEntries(child, Indexes, map[string]string{"\x00": "9 copy", "\x01": "9 copy", "\x08": "1 child", "\x0f": "1 child"})
	copyChild(t, s, child, 1<<10, func() {})
	require.NoError(t, s.Absorb())
	require.Equal(t, map[string]string{"\x00": "1 parent", "\x08": "1 child", "\x0f": "1 child"}, entriesOf(s, Indexes))
}

func TestRollbackRestoresIndexDefinitions(t *testing.T) {
	s, first := New(1), map[string]string{"changed": "1", "deleted": "1"}
	putEntries(s, Indexes, first)
	hash := s.Hash()
	s.Begin()
	s.Clear()
	putEntries(s, Indexes, map[string]string{"changed": "2", "added": "1"})
	s.PutMetadata(Indexes, "deleted", nil)
	want := entriesOf(s, Indexes)
	for _, end := range []func(){s.Rollback, s.Commit} {
		require.Equal(t, want, entriesOf(s, Indexes), "an inner rollback keeps the outer changes")
		s.Begin()
		putEntries(s, Indexes, map[string]string{"changed": "3", "inner": "1"})
		end()
	}
	maps.Copy(want, map[string]string{"changed": "3", "inner": "1"})
	require.Equal(t, want, entriesOf(s, Indexes))
	s.Rollback()
	require.Equal(t, first, entriesOf(s, Indexes))
	require.Equal(t, hash, s.Hash())
}
