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
	parent.Feed.KeepHistory(1 << 20)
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
	export := func(t *testing.T) []byte { return mergedWithHistory(t).Feed.ExportHistory() }
	golden.Read(t, "history", export, func(t *testing.T, content []byte) {
		want, got := mergedWithHistory(t), mergedWithHistory(t)
		got.Feed.history = &history{limit: want.Feed.history.limit}
		got.Feed.ImportHistory(content)
		require.Equal(t, listChanges(want.Feed.Changes, 0), listChanges(got.Feed.Changes, 0))
		require.Len(t, got.Feed.Absorbed(), 1)
		child := want.Feed.Absorbed()[0]
		require.Equal(t, listChanges(child.Changes, child.OldestChange()-1), listChanges(got.Feed.Absorbed()[0].Changes, child.OldestChange()-1))
	})
}

func TestAnImportedHistoryHasTheChangesOfAbsorbedChildren(t *testing.T) {
	parent := mergedWithHistory(t)
	var snapshot bytes.Buffer
	_, err := parent.Snapshot().WriteTo(&snapshot)
	require.NoError(t, err)
	replica, exported := New(1), parent.Feed.ExportHistory()
	replica.Feed.KeepHistory(1 << 20)
	replica.Feed.ImportHistory(exported)
	require.Empty(t, replica.Feed.Absorbed(), "the history belongs to another revision")
	require.NoError(t, replica.Restore(&snapshot))
	replica.Feed.ImportHistory(exported[:len(exported)-1])
	require.Equal(t, replica.Revision()+1, replica.Feed.OldestChange(), "the history is truncated")

	replica.Feed.ImportHistory(exported)
	for _, s := range []*Store{parent, replica} {
		s.Set([]byte("later"), nil, 0)
	}
	require.NotEmpty(t, listChanges(parent.Feed.Changes, 0))
	require.Equal(t, listChanges(parent.Feed.Changes, 0), listChanges(replica.Feed.Changes, 0))
	want, got := parent.Feed.Absorbed()[0], replica.Feed.Absorbed()[0]
	require.NotEmpty(t, listChanges(want.Changes, want.OldestChange()-1))
	require.Equal(t, listChanges(want.Changes, want.OldestChange()-1), listChanges(got.Changes, want.OldestChange()-1))
	want.changes, got.changes = nil, nil
	require.Equal(t, want, got)
}
