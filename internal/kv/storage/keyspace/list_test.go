package keyspace

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

func TestListTrim(t *testing.T) {
	p := newPair(t, 4)
	for range 100 {
		model := make([]string, 1+p.random.IntN(2000))
		for i := range model {
			model[i] = string(p.name())
		}
		from := p.random.IntN(len(model) + 1)
		n := min(p.random.IntN(len(model)), len(model)-from)
		if p.random.IntN(2) == 0 {
			n = len(model) - from
		}
		saved := p.random.IntN(2) == 0
		p.both(func(st *store.Store) any {
			st.Delete([]byte("k"))
			l := OpenList(st, []byte("k"), store.Item{})
			for _, element := range model {
				l.Insert(l.Len(), []byte(element))
			}
			if saved { // Trim must work on both saved and unsaved lists
				l.Save()
			}
			l.Trim(from, n)
			l.Save()
			return l.Len()
		})
		l := OpenList(p.a, []byte("k"), p.item(p.a, "k"))
		got := []string{}
		l.Each(0, func(e []byte) bool { got = append(got, string(e)); return true })
		require.Equal(t, slices.Clone(model[from:from+n]), got)
		p.snapshotOrRestore()
	}
	p.requireEmptyAfterDelete()
}

// TestListEncodingFollowsSize checks the encoding after random changes. A list is long once it exceeds 8 KiB, and until
// it shrinks to half of that.
func TestListEncodingFollowsSize(t *testing.T) {
	st, random := store.New(1), rand.New(rand.NewPCG(3, 4))
	wasLong, turns := false, 0
	for i := range 4000 {
		it, _ := st.Get([]byte("k"))
		l := OpenList(st, []byte("k"), it)
		element := make([]byte, random.IntN(200))
		grows := i/200%2 == 0
		switch n := l.Len(); {
		case n == 0 || grows && random.IntN(8) > 0:
			l.Insert(random.IntN(n+1), element)
		case random.IntN(100) == 0:
			from := random.IntN(n)
			l.Trim(from, 1+random.IntN(n-from))
		case random.IntN(4) == 0:
			l.Replace(random.IntN(n), element)
		default:
			l.Remove(random.IntN(n), 1)
		}
		l.Save()
		bytes := 0
		l.Each(0, func(element []byte) bool {
			bytes += tree.ElementSize(len(element))
			return true
		})
		isLong := bytes > 8<<10 || wasLong && bytes > 4<<10
		if l.Len() == 0 {
			isLong = false
			l = List{}
		}
		require.Equal(t, isLong, l.IsLong(), "step %d: %d bytes", i, bytes)
		if isLong != wasLong {
			turns++
		}
		wasLong = isLong
	}
	require.Greater(t, turns, 5)
}
