package keyspace

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// goldenSizes holds the element counts of the small and the large collection of each type in the golden snapshots.
var goldenSizes = map[string]int{"small": 5, "large": 500}

const (
	goldenNow    = 1_000
	goldenExpiry = 4_102_444_800_000 // when some fields expire
)

func goldenElement(i int) []byte { return fmt.Appendf(nil, "element \x00\xff %d", i) }

func goldenField(i int) Field {
	f := Field{Name: goldenElement(i), Value: goldenElement(-i)}
	if i%2 == 0 {
		f.ExpireAt = goldenExpiry + int64(i)
	}
	return f
}

func goldenID(i int) ID { return ID{Ms: goldenExpiry, Seq: uint64(i + 1)} }

// requireGoldenStream checks the stream in a snapshot. Snapshots before generation 7 have none.
func requireGoldenStream(t *testing.T, st *store.Store, size string, n int) {
	key := []byte(size + " stream")
	it, exists := st.Get(key)
	if !exists {
		return
	}
	s := OpenStream(st, key, it)
	require.Equal(t, n-1, s.Len())
	require.Equal(t, StreamState{Last: goldenID(n - 1), Deleted: goldenID(1), Added: uint64(n)}, s.State())
	g, exists := s.Group([]byte("group"))
	require.True(t, exists)
	require.Equal(t, goldenID(n-2), g.Last)
	c, exists := s.Consumer(&g, []byte("consumer"))
	require.True(t, exists)
	require.Equal(t, n-1, s.NumOwned(&g, &c))
	for i := range n {
		e, exists := s.Get(goldenID(i))
		require.Equal(t, i != 1, exists)
		var fields []string
		e.Each(func(name, value []byte) { fields = append(fields, string(name), string(value)) })
		if exists {
			require.Equal(t, []string{"field", string(goldenElement(i)), string(goldenElement(i % 2)), ""}, fields)
		}
		p, isPending := s.Pending(&g, goldenID(i))
		require.Equal(t, i < n-1, isPending)
		require.True(t, !isPending || p.Count == uint64(i) && string(s.Owner(&g, &p)) == "consumer")
	}
	require.True(t, s.Acknowledge(&g, goldenID(0)))
	s.Save()
}

func goldenSnapshot(t *testing.T) []byte {
	st := store.New(7)
	for _, size := range []string{"small", "large"} {
		n := goldenSizes[size]
		h := OpenHash(st, []byte(size+" hash"), store.Item{}, goldenNow)
		l := OpenList(st, []byte(size+" list"), store.Item{})
		s := OpenSet(st, []byte(size+" set"), store.Item{})
		z := OpenSortedSet(st, []byte(size+" sorted set"), store.Item{})
		for i := range n {
			h.Put(goldenField(i))
			l.Insert(i, goldenElement(i))
			s.Add(goldenElement(i))
			z.Put(goldenElement(i), float64(i)/2-10)
		}
		h.Save()
		l.Save()
		s.SetMark(2)
		s.Save()
		z.Save()
		x := OpenStream(st, []byte(size+" stream"), store.Item{})
		for i := range n {
			x.Add(goldenID(i), [][]byte{[]byte("field"), goldenElement(i), goldenElement(i % 2), {}})
		}
		g := Group{Last: goldenID(n - 2), Read: int64(n - 1)}
		x.PutGroup([]byte("group"), &g)
		c := Consumer{Seen: goldenNow, Active: -1}
		x.PutConsumer(&g, []byte("consumer"), &c)
		for i := range n - 1 {
			x.Deliver(&g, &c, Pending{ID: goldenID(i), Delivered: goldenNow, Count: uint64(i)})
		}
		x.Delete(goldenID(1))
		x.Save()
	}
	var b bytes.Buffer
	p := st.Snapshot()
	defer p.Release()
	_, err := p.WriteTo(&b)
	require.NoError(t, err)
	return b.Bytes()
}

func TestReadSnapshotsOfAllGenerations(t *testing.T) {
	golden.Read(t, "snapshot", goldenSnapshot, func(t *testing.T, content []byte) {
		st := store.New(1)
		require.NoError(t, st.Restore(bytes.NewReader(content)))
		item := func(key string) ([]byte, store.Item) {
			it, exists := st.Get([]byte(key))
			require.True(t, exists, key)
			return []byte(key), it
		}
		for size, n := range goldenSizes {
			requireGoldenStream(t, st, size, n)
			key, it := item(size + " hash")
			h := OpenHash(st, key, it, goldenNow)
			key, it = item(size + " list")
			l := OpenList(st, key, it)
			key, it = item(size + " set")
			s := OpenSet(st, key, it)
			key, it = item(size + " sorted set")
			z := OpenSortedSet(st, key, it)
			require.Equal(t, []int{n, n, n, n}, []int{h.Len(), l.Len(), s.Len(), z.Len()})
			require.EqualValues(t, 2, s.Mark())
			for i := range n {
				f, exists := h.Get(goldenElement(i))
				require.True(t, exists)
				require.Equal(t, goldenField(i), f)
				require.Equal(t, goldenElement(i), l.At(i))
				require.True(t, s.Has(goldenElement(i)))
				member, score := z.At(i)
				require.Equal(t, goldenElement(i), member)
				require.InDelta(t, float64(i)/2-10, score, 0)
			}
			// The restored collections must also be writable.
			require.False(t, h.Put(goldenField(1)))
			require.True(t, s.Remove(goldenElement(1)))
			z.Put(goldenElement(n-1), -1000)
			member, _ := z.At(0)
			require.Equal(t, goldenElement(n-1), member)
		}
	})
}
