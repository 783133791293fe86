package store

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRollbackUndoesChangesThatKeepValues(t *testing.T) {
	random, s := rand.New(rand.NewPCG(1, 2)), New(1)
	var hashes []uint64 // at each open Begin
	for step := range 20_000 {
		key, other := []byte{byte('a' + random.IntN(3))}, []byte{byte('a' + random.IntN(3))}
		_, exists := s.Get(key)
		switch n := random.IntN(20); {
		case !exists || n == 0:
			length := []int{minKeptValue, largeRecord - recordHeader, largeRecord}[random.IntN(3)] - 10 + random.IntN(20)
			s.Set(key, bytes.Repeat([]byte{byte(step)}, length), int64(random.IntN(2)))
		case n == 1 && step%8 == 0:
			s.Clear()
		case n == 1:
			s.Delete(key)
		case n <= 4 && len(hashes) < 2:
			hashes = append(hashes, s.Hash())
			s.Begin()
		case n == 5 && len(hashes) > 0:
			s.Commit()
			hashes = hashes[:len(hashes)-1]
		case n == 6 && len(hashes) > 0:
			s.Rollback()
			require.Equal(t, hashes[len(hashes)-1], s.Hash(), "step %d", step)
			hashes = hashes[:len(hashes)-1]
		case n <= 10:
			s.PatchString(key, 0, Patch{random.IntN(100), []byte{byte(step)}})
		case n <= 15 && key[0] != other[0]:
			s.Rename(key, other)
		default:
			s.SetExpiry(key, int64(random.IntN(3)))
		}
	}
}

func TestTheUndoLogCopiesNoValueForANewExpiryTimeOrName(t *testing.T) {
	s, a, b := New(1), []byte("a"), []byte("b")
	s.Set(a, make([]byte, 1000), 0)
	s.Begin()
	s.SetExpiry(a, 5)
	s.Rename(a, b)
	s.SetExpiry(b, 0)
	require.NotEmpty(t, s.undo.keys)
	for _, k := range s.undo.keys {
		require.Empty(t, k.record)
	}
}

func TestRollbackKeepsNoCopyOfWhatItHasRestored(t *testing.T) {
	s := filledStore(100, 1000)
	s.Begin()
	log := s.undo
	for i := range 100 {
		s.Delete(benchKey(nil, i))
	}
	s.Rollback()
	require.Equal(t, 100, s.Len())
	require.NotEmpty(t, log.keys)
	for _, k := range log.keys {
		require.Empty(t, k.record)
	}
}

func TestReplacedCollectionsAreFreedBeforeTheTransactionEnds(t *testing.T) {
	for depth := range 3 {
		for _, end := range []func(*Store){(*Store).Commit, (*Store).Rollback} {
			s := New(1)
			from, to := []byte("from"), []byte("to")
			addMembers(s, []byte("deleted"), 0, 20_000)
			addMembers(s, from, 0, 20_000)
			addMembers(s, to, 5, 20_000)
			s.Delete([]byte("deleted"))
			before, places := s.MemoryBytes(), s.nodes.places()
			for range depth {
				s.Begin()
			}
			for range 50 {
				s.Copy(from, to)
			}
			require.Less(t, s.MemoryBytes(), 2*before)
			require.Less(t, s.nodes.places(), 3*places)
			for range depth {
				end(s)
			}
			addMembers(s, []byte("later"), 7, 50_000) // would overwrite a node that is wrongly free
			require.Equal(t, s.Hash(), mustRestore(t, snapshotBytes(t, s)).Hash())
			s.Delete([]byte("later"))
			s.Delete(from)
			s.Delete(to)
			s.Reclaim(math.MaxInt)
			require.Zero(t, s.nodes.used)
		}
	}
}

func TestRenamingAColdValueLeavesItCold(t *testing.T) {
	warm, cold := spilledPair(t)
	before := cold.Hash()
	rename := func(s *Store) {
		s.Rename([]byte("key299"), []byte("new"))
		s.Rename([]byte("packed"), []byte("list"))
	}
	cold.Begin()
	rename(cold)
	cold.Rollback()
	require.Equal(t, before, cold.Hash())
	rename(warm)
	rename(cold)
	it, _ := cold.Head([]byte("new"))
	require.True(t, it.IsCold())
	_, files := writeLocal(t, cold) // drops the files without stubs
	defer files.Close()
	require.Equal(t, warm.Hash(), cold.Hash())
}

func TestRollbackRestoresTheTombstonesOfNestedChanges(t *testing.T) {
	s := New(1)
	change := func(from int) {
		for i := from; i < from+300; i++ {
			s.Set(inDatabase(0, i), nil, 0)
			s.Delete(inDatabase(0, i))
			s.Set(inDatabase(1, i), nil, 0)
		}
	}
	change(0)
	before := s.tombstones
	s.Begin()
	change(200)
	between := s.tombstones
	s.Begin()
	change(400)
	s.Rollback()
	require.Equal(t, between, s.tombstones)
	s.Begin()
	change(600)
	s.Clear()
	s.Commit()
	s.Rollback()
	require.Equal(t, before, s.tombstones)
}
