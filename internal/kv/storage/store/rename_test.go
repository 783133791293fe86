package store

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLongStringIsRenamedInPlace(t *testing.T) {
	s, from := New(1), []byte("k")
	s.Set(from, make([]byte, 1<<20), 5)
	s.Set([]byte("taken"), []byte("x"), 0)
	before, _ := s.Get(from)
	for _, name := range []string{"taken", strings.Repeat("n", 1000), "k"} {
		s.Rename(from, []byte(name))
		from = []byte(name)
		it, _ := s.Get(from)
		require.Same(t, &before.Value[0], &it.Value[0])
		require.Len(t, it.Value, 1<<20)
		require.EqualValues(t, 5, it.ExpireAt)
		require.Equal(t, 1, s.Len())
	}
}

func TestRenameEqualsSetAndDelete(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s, model := New(1), New(1)
	names := [][]byte{[]byte("a"), []byte("another"), bytes.Repeat([]byte("n"), pageSize)}
	var snapshot *Snapshot
	var frozen uint64
	for step := range 2000 {
		key, other := names[random.IntN(3)], names[random.IntN(3)]
		it, exists := model.Get(key)
		switch n := random.IntN(20); {
		case !exists || n < 3:
			value := bytes.Repeat([]byte{byte(step)}, largeRecord-8+random.IntN(30))
			s.Set(key, value, int64(n%2))
			model.Set(key, value, int64(n%2))
		case n < 6:
			s.PatchString(key, len(it.Value)+n, Patch{len(it.Value), []byte{1}})
			model.Set(key, slices.Concat(it.Value, []byte{1}, make([]byte, n-1)), it.ExpireAt)
		case n == 6 && snapshot == nil:
			snapshot, frozen = s.Snapshot(), s.Hash()
		case n == 6:
			var written bytes.Buffer
			_, err := snapshot.WriteTo(&written)
			require.NoError(t, err)
			snapshot.Release()
			snapshot = nil
			restored := New(1)
			require.NoError(t, restored.Restore(&written))
			require.Equal(t, frozen, restored.Hash(), "step %d", step)
		case !bytes.Equal(key, other):
			s.Rename(key, other)
			model.Set(other, it.Value, it.ExpireAt)
			model.Delete(key)
		}
		require.Equal(t, model.Hash(), s.Hash(), "step %d", step)
		require.Equal(t, model.Bytes(), s.Bytes(), "step %d", step)
	}
}
