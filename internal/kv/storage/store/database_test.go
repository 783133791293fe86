package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func inDatabase(number, key int) []byte {
	return ring.Spread.AppendStoredKey(nil, number, fmt.Append(nil, "key:", key))
}

func TestKeysAreCountedByDatabase(t *testing.T) {
	for _, layout := range []ring.Layout{ring.Spread, ring.Whole} {
		t.Run("layout "+string(layout), func(t *testing.T) { countByDatabase(t, layout) })
	}
}

func countByDatabase(t *testing.T, layout ring.Layout) {
	inDatabase := func(number, key int) []byte { return layout.AppendStoredKey(nil, number, fmt.Append(nil, "key:", key)) }
	s := New(1)
	for i := range 3000 {
		s.Set(inDatabase(i%3, i), []byte("v"), int64(i%2)*5000)
	}
	s.Set(inDatabase(1, 1), []byte("again"), 7000)
	s.Delete(inDatabase(2, 2))
	s.Rename(inDatabase(2, 5), inDatabase(1, 5))

	count := func(s *Store, number int) [3]int64 {
		d := s.Database(number)
		expiring, mean := d.Expiring()
		return [3]int64{int64(d.Keys), int64(expiring), mean}
	}
	want := [3][3]int64{{1000, 500, 5000}, {1001, 501, 5003}, {998, 499, 5000}}
	for number := range want {
		require.Equal(t, want[number], count(s, number))
	}
	restored := New(2)
	require.NoError(t, restored.Restore(bytes.NewReader(snapshotBytes(t, s))))
	for number := range want {
		require.Equal(t, want[number], count(restored, number))
	}
}

func TestClearDatabaseKeepsOtherDatabases(t *testing.T) {
	s := New(1)
	s.Feed.KeepHistory(1 << 20)
	for i := range 5000 {
		s.Set(inDatabase(min(i%5, 1), i), []byte("v"), 0)
	}
	before := s.Revision()
	s.ClearDatabase(2)
	require.Equal(t, before, s.Revision(), "clearing an empty database keeps the revision")
	s.ClearDatabase(0)
	require.Equal(t, before+1, s.Revision())
	require.Zero(t, s.Database(0).Keys)
	require.Equal(t, 4000, s.Len())
	requireInvariants(t, s)
	for i := range 5000 {
		_, exists := s.Get(inDatabase(min(i%5, 1), i))
		require.Equal(t, i%5 > 0, exists)
	}
	require.True(t, s.SetSince(inDatabase(0, 0), 0), "WATCH must see the cleared key as changed")
	require.True(t, s.Feed.Changes(before, func(c Change) bool {
		require.Equal(t, Change{Kind: ChangeClear, Revision: before + 1, Key: ring.Anchor(0), Value: []byte{}}, c)
		return true
	}))
	s.ClearDatabase(1)
	require.Zero(t, s.Len())
}

func TestClearLargeDatabaseKeepsRemainingKeys(t *testing.T) {
	s := New(1)
	s.Feed.KeepHistory(1 << 20)
	for i := range 1000 {
		s.Set(inDatabase(1, i), []byte("v"), 0)
	}
	for i := range 50 {
		s.Set(inDatabase(2*(i%2), i), fmt.Append(nil, i), int64(i))
	}
	want := map[string]Item{}
	for i := range 50 {
		it, _ := s.Get(inDatabase(2*(i%2), i))
		it.Value = bytes.Clone(it.Value)
		want[string(inDatabase(2*(i%2), i))] = it
	}
	before := s.Revision()
	s.ClearDatabase(1)
	require.Equal(t, before+1, s.Revision())
	require.Equal(t, 50, s.Len())
	require.Equal(t, 25, s.Database(2).Keys)
	for key, it := range want {
		got, _ := s.Get([]byte(key))
		require.Equal(t, it, got)
	}
	requireInvariants(t, s)
	require.True(t, s.Feed.Changes(before, func(c Change) bool {
		require.Equal(t, ring.Anchor(1), c.Key)
		return true
	}))
}

func TestClearDatabaseFindsKeysThatCompactionMoves(t *testing.T) {
	s, random := New(1), rand.New(rand.NewPCG(1, 2))
	for round := range 30 {
		for range 20_000 { // of different sizes, so that they leave dead records and vacant chunks
			s.Set(inDatabase(random.IntN(3), random.IntN(5000)), make([]byte, random.IntN(300)), 0)
		}
		cleared := round % 3
		others := s.Len() - s.Database(cleared).Keys
		s.ClearDatabase(cleared)
		require.Zero(t, s.Database(cleared).Keys)
		require.Equal(t, others, s.Len())
	}
	requireInvariants(t, s)
}

func TestExpiringHashesAreCountedThroughChangesAndSplits(t *testing.T) {
	s, random := New(1), rand.New(rand.NewPCG(1, 2))
	for range 30_000 {
		switch key := inDatabase(random.IntN(2), random.IntN(5000)); random.IntN(5) {
		case 0:
			s.Delete(key)
		case 1:
			s.Set(key, []byte("v"), 0)
		case 2: // as long as the next, so that they overwrite each other in place
			s.Put(key, Hash, &Collection{Packed: make([]byte, 508)}, 0)
		default:
			s.Put(key, Hash, &Collection{Packed: make([]byte, 500), NextExpiry: 5000}, 0)
		}
	}
	check := func(s *Store) {
		var want [2]int
		for database := range want {
			for i := range 5000 {
				key := inDatabase(database, i)
				if it, ok := s.Get(key); ok && it.Kind == Hash && it.NextExpiry() != 0 {
					want[database]++
				}
			}
			counts := s.Database(database)
			require.Equal(t, want[database], counts.ExpiringHashes(), "database %d", database)
		}
		require.Positive(t, want[0])
	}
	check(s)
	upper := s.Split(ring.Range{End: ring.Slots / 2}, ring.Range{First: ring.Slots / 2, End: ring.Slots}, 1)
	for _, half := range []*Store{s, upper} {
		for !half.Slots.IsPruned() {
			half.Slots.Prune(1000)
		}
		check(half)
	}
}
