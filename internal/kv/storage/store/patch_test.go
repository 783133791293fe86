package store

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// TestPatchStringEqualsSet makes the same changes with PatchString in one store and with Set in another, among snapshots, nested
// rollbacks and a split.
func TestPatchStringEqualsSet(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	patched, model := New(1), New(1)
	both := func(f func(*Store)) { f(patched); f(model) }
	both(func(s *Store) { s.Feed.KeepHistory(1 << 20) })
	type frozen struct {
		*Snapshot
		hash uint64
	}
	var snapshots []frozen
	var child *Store
	depth, childHash := 0, uint64(0)
	for step := range 3000 {
		key, other := []byte{byte('a' + random.IntN(3))}, []byte("c")
		it, exists := model.Get(key)
		switch n := random.IntN(40); {
		case child != nil && !model.Slots.Owns(key):
		case !exists || n == 0:
			value, expireAt := bytes.Repeat([]byte{byte(step)}, largeRecord-2000+random.IntN(8000)), int64(random.IntN(2))
			both(func(s *Store) { s.Set(key, value, expireAt) })
		case n == 1:
			both(func(s *Store) { s.Delete(key) })
		case n == 2 && key[0] != other[0] && model.Slots.Owns(other):
			both(func(s *Store) { s.Rename(key, other) })
		case n == 3 && step%10 == 0:
			both((*Store).Clear)
		case n <= 6 && depth < 2:
			depth++
			both((*Store).Begin)
		case n <= 11 && depth > 0:
			depth--
			both([]func(*Store){(*Store).Commit, (*Store).Rollback}[n%2])
		case n == 14 || n == 15:
			expireAt := int64(random.IntN(3))
			model.Set(key, it.Value, expireAt)
			patched.SetExpiry(key, expireAt)
		case n == 12 && depth == 0:
			snapshots = append(snapshots, frozen{patched.Snapshot(), model.Hash()})
		case n == 13 && depth == 0 && len(snapshots) > 0:
			var b bytes.Buffer
			_, err := snapshots[0].WriteTo(&b)
			require.NoError(t, err)
			snapshots[0].Release()
			restored := New(1)
			require.NoError(t, restored.Restore(&b))
			require.Equal(t, snapshots[0].hash, restored.Hash(), "the snapshot changed, step %d", step)
			snapshots = snapshots[1:]
		case step > 2000 && depth == 0 && child == nil:
			lower, upper := ring.Range{End: ring.Slots / 2}, ring.Range{First: ring.Slots / 2, End: ring.Slots}
			child, childHash = patched.Split(lower, upper, 1), model.Split(lower, upper, 1).Hash()
		default:
			p := Patch{random.IntN(len(it.Value) + 3000), bytes.Repeat([]byte{byte(step)}, random.IntN(20))}
			if n%3 == 0 {
				p.Offset = len(it.Value) + random.IntN(3000)
			}
			value := make([]byte, max(len(it.Value), p.Offset+len(p.Bytes)))
			copy(value, it.Value)
			copy(value[p.Offset:], p.Bytes)
			model.Set(key, value, it.ExpireAt)
			patched.PatchString(key, p.Offset+len(p.Bytes), p)
			patched.Feed.Changes(patched.Revision()-1, func(c Change) bool {
				require.True(t, bytes.Equal(value, c.Value), "the history has the new value")
				return true
			})
		}
		require.Equal(t, model.Hash(), patched.Hash(), "step %d", step)
		if child == nil {
			require.Equal(t, model.Bytes(), patched.Bytes(), "step %d", step)
		}
	}
	require.Equal(t, childHash, child.Hash())
}

func TestExpiryOfALongStringChangesInPlace(t *testing.T) {
	s, key := New(1), []byte("k")
	s.Set(key, make([]byte, 1<<20), 0)
	before, _ := s.Get(key)
	for _, expireAt := range []int64{5, 7, 0} {
		s.SetExpiry(key, expireAt)
		it, _ := s.Get(key)
		require.Equal(t, expireAt, it.ExpireAt)
		require.Same(t, &before.Value[0], &it.Value[0])
	}
}
