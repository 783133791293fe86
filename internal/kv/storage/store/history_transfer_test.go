package store

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func listChanges(each func(uint64, func(Change) bool) bool, after uint64) (all []string) {
	each(after, func(c Change) bool {
		all = append(all, fmt.Sprint(c))
		return true
	})
	return all
}

// mergedWithHistory returns a store that has absorbed a child, and remembers the changes of both.
func mergedWithHistory(t *testing.T) *Store {
	parent := New(1)
	parent.KeepHistory(1 << 20)
	parent.Slots.Set(ring.AllSlots, 0)
	lower, upper := ring.AllSlots.Halves()
	child := parent.Split(lower, upper, 1)
	for i := range 20 {
		key, owner := fmt.Append(nil, "key", i), parent
		if child.Slots.Owns(key) {
			owner = child
		}
		owner.Set(key, key, 0)
	}
	copyChild(t, parent, child, 1<<20, func() {})
	require.NoError(t, parent.Absorb())
	return parent
}

func TestReadHistoriesOfAllGenerations(t *testing.T) {
	golden.Read(t, "history", func(t *testing.T) []byte { return mergedWithHistory(t).ExportHistory() }, func(t *testing.T, content []byte) {
		want, got := mergedWithHistory(t), mergedWithHistory(t)
		got.history = &history{limit: want.history.limit}
		got.ImportHistory(content)
		require.Equal(t, listChanges(want.Changes, 0), listChanges(got.Changes, 0))
		require.Len(t, got.Absorbed(), 1)
		child := want.Absorbed()[0]
		require.Equal(t, listChanges(child.Changes, child.OldestChange()-1), listChanges(got.Absorbed()[0].Changes, child.OldestChange()-1))
	})
}

func TestAnImportedHistoryHasTheChangesOfAbsorbedChildren(t *testing.T) {
	parent := mergedWithHistory(t)
	var snapshot bytes.Buffer
	_, err := parent.Snapshot().WriteTo(&snapshot)
	require.NoError(t, err)
	replica, exported := New(1), parent.ExportHistory()
	replica.KeepHistory(1 << 20)
	replica.ImportHistory(exported)
	require.Empty(t, replica.Absorbed(), "the history belongs to another revision")
	require.NoError(t, replica.Restore(&snapshot))
	replica.ImportHistory(exported[:len(exported)-1])
	require.Equal(t, replica.Revision()+1, replica.OldestChange(), "the history is truncated")

	replica.ImportHistory(exported)
	for _, s := range []*Store{parent, replica} {
		s.Set([]byte("later"), nil, 0)
	}
	require.NotEmpty(t, listChanges(parent.Changes, 0))
	require.Equal(t, listChanges(parent.Changes, 0), listChanges(replica.Changes, 0))
	want, got := parent.Absorbed()[0], replica.Absorbed()[0]
	require.NotEmpty(t, listChanges(want.Changes, want.OldestChange()-1))
	require.Equal(t, listChanges(want.Changes, want.OldestChange()-1), listChanges(got.Changes, want.OldestChange()-1))
	want.changes, got.changes = nil, nil
	require.Equal(t, want, got)
}
