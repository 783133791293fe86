package store

import (
	"bytes"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func (s *Store) mayHaveChanged(key string, since Stamp) bool {
	_, changed := s.Stamps.Head([]byte(key), since)
	return changed
}

func TestStampsReportExactlyTheKeysThatHaveChanged(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, keys := New(1), rapid.SampledFrom([]string{"a", "b", "c", "d"})
		stamps, changedAt := []Stamp{s.Stamps.Now()}, map[string]int{}
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				key := keys.Draw(t, "key")
				s.Set([]byte(key), nil, 0)
				changedAt[key] = len(stamps)
			},
			"delete": func(t *rapid.T) {
				if key := keys.Draw(t, "key"); s.Delete([]byte(key)) {
					changedAt[key] = len(stamps)
				}
			},
			"delete others": func(t *rapid.T) {
				for range rapid.IntRange(1, maxRemovals).Draw(t, "count") {
					s.Set([]byte("other"), nil, 0)
					s.Delete([]byte("other"))
				}
			},
			"": func(t *rapid.T) {
				key, now := keys.Draw(t, "key"), s.Stamps.Now()
				_, exists := s.Head([]byte(key))
				stamps = append(stamps, now)
				for i, since := range stamps {
					isForgotten := !exists && now.Removals-since.Removals > maxRemovals
					require.Equal(t, changedAt[key] > i || isForgotten, s.mayHaveChanged(key, since), "%s since stamp %d", key, i)
					require.Equal(t, since != now, since.Precedes(now))
				}
			},
		})
	})
}

// In each case, a key changes without a higher version or a removal.
func TestStampsDoNotOutliveChangesOfTheWholeStore(t *testing.T) {
	const key = "b" // in the lower half of the slots
	lower, upper := ring.AllSlots.Halves()
	moved := "key-0"
	for i := 1; !upper.Has(ring.Slot([]byte(moved))); i++ {
		moved = "key-" + strconv.Itoa(i)
	}
	other := New(1)
	other.Set([]byte(key), []byte("other"), 0)
	for name, test := range map[string]struct {
		key    string
		change func(*Store)
	}{
		"flush":    {key, (*Store).Clear},
		"snapshot": {key, func(s *Store) { require.NoError(t, s.Restore(bytes.NewReader(snapshotBytes(t, other)))) }},
		"layout": {"new", func(s *Store) {
			s.ClearDatabase(0)
			since := s.Stamps.Now()
			s.ChangeLayout(ring.LayoutChange{Count: 1}, 0, func() { s.SetMoved(1, func() { s.Set([]byte("new"), nil, 0) }) })
			require.True(t, s.mayHaveChanged("new", since), "an empty partition is not flushed")
		}},
		"deletion in a child": {moved, func(s *Store) {
			child := s.Split(lower, upper, 1)
			child.Delete([]byte(moved))
			copyChild(t, s, child, 1<<10, func() {})
			require.NoError(t, s.Absorb())
		}},
	} {
		s := New(1)
		s.Set([]byte(key), nil, 0)
		s.Set([]byte(moved), nil, 0)
		since := s.Stamps.Now()
		test.change(s)
		require.True(t, s.mayHaveChanged(test.key, since), name)
		require.False(t, s.mayHaveChanged(test.key, s.Stamps.Now()), name)
	}
}

// After a power loss, another replica can have other values under the same revisions.
func TestStampsOfAnotherReplicaProveNothing(t *testing.T) {
	a, b := New(1), New(1)
	a.Set([]byte("k"), []byte("lost"), 0)
	b.Set([]byte("k"), []byte("new"), 0)
	require.True(t, b.mayHaveChanged("k", a.Stamps.Now()))
	require.True(t, New(1).mayHaveChanged("k", Stamp{}))
}
