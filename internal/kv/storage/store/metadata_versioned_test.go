package store

import (
	"bytes"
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

func TestGreaterVersionedEntryWins(t *testing.T) {
	ours := map[string]string{"ahead": "2", "behind": "1z", "ours": "1"}
	theirs := map[string]string{"ahead": "1z", "behind": "2", "theirs": "1"}
	for name, meet := range map[string]func(s, other *Store){
		"merge": func(s, other *Store) {
			copyChild(t, s, other, 1<<10, func() {})
			require.NoError(t, s.Absorb())
		},
		"CopySharedTo": func(s, other *Store) {
			extras, err := ReadRecords(bytes.NewReader(snapshotBytes(t, other)), func(*Record) error { return nil })
			require.NoError(t, err)
			extras.CopySharedTo(s)
		},
	} {
		s := New(1)
		lower, upper := ring.AllSlots.Halves()
		other := s.Split(lower, upper, 1)
		for _, ns := range []Namespace{Indexes, Settings} {
			putEntries(s, ns, ours)
			putEntries(other, ns, theirs)
		}
		meet(s, other)
		require.Equal(t, map[string]string{"ahead": "2", "behind": "2", "ours": "1", "theirs": "1"}, entriesOf(s, Indexes), name)
		require.Equal(t, ours, entriesOf(s, Settings), "%s of a kind without versions", name)
	}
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
