package keyspace

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// TestSizesOfAllKeysSumToStoreSize checks that the key sizes add up to the store's total. For a very large collection the
// size is an estimate.
func TestSizesOfAllKeysSumToStoreSize(t *testing.T) {
	const indexEntry = 8
	for _, test := range []struct {
		elements int
		within   float64
	}{{10, 0}, {5000, 0}, {50_000, 0.05}} {
		st := store.New(1)
		st.Set([]byte("string"), []byte("value"), 7)
		z := OpenSortedSet(st, []byte("scores"), store.Item{})
		for i := range test.elements {
			z.Put(fmt.Appendf(nil, "member %d", i), float64(i))
		}
		z.Save()
		sum := int64(0)
		st.Scan(0, 10, func(key []byte, it store.Item) bool {
			sum += st.SizeOf(key, it) - indexEntry
			return true
		})
		require.InEpsilon(t, st.Bytes(), sum, test.within+1e-9, "%d elements", test.elements)
	}
}

func TestSortedSetsFollowTheSizingPage(t *testing.T) {
	const members = 1000
	for _, length := range []int{36, 300, 3000} {
		st := store.New(1)
		z := OpenSortedSet(st, []byte("jobs"), store.Item{})
		for i := range members {
			z.Put(fmt.Appendf(nil, "%0*d", length, i), float64(i))
		}
		z.Save()
		require.InEpsilon(t, members*(2*length+20), st.Bytes(), 0.05, "members of %d bytes", length)
	}
}
