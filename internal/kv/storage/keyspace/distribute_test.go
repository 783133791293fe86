package keyspace

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// partitions holds one store per partition of a cluster with 16 slots.
type partitions []*store.Store

func partOf(key []byte, parts int) int { return len(key) % 16 * parts / 16 }

func (p partitions) of(key []byte) *store.Store { return p[partOf(key, len(p))] }

// repartition redistributes the keys over n partitions, as each replica would.
func (p partitions) repartition(t require.TestingT, n int, shift int64) partitions {
	out := make(partitions, n)
	highest := uint64(0)
	for i := range out {
		out[i] = store.New(uint64(1000 * i))
	}
	for _, from := range p {
		var b bytes.Buffer
		snapshot := from.Snapshot()
		_, err := snapshot.WriteTo(&b)
		require.NoError(t, err)
		snapshot.Release()
		_, err = store.Distribute(&b, out.of, shift)
		require.NoError(t, err)
		highest = max(highest, from.Revision())
	}
	for _, st := range out {
		st.StartAtRevision(highest + 1000)
	}
	return out
}

// fill sets key to a value determined by its name and n.
func (p partitions) fill(key string, n int) {
	random := rand.New(rand.NewPCG(uint64(n), uint64(len(key))))
	name := func(i int) []byte { return fmt.Appendf(nil, "%s %d", key, i) }
	st, k := p.of([]byte(key)), []byte(key)
	count := []int{1, 5, 400}[random.IntN(3)]
	switch random.IntN(6) {
	case 0:
		st.Set(k, name(count), int64(random.IntN(3)*1000))
		return
	case 1:
		l := OpenList(st, k, store.Item{})
		for i := range count {
			l.Insert(i, name(random.IntN(10)))
		}
		l.Save()
	case 2:
		s := OpenSet(st, k, store.Item{})
		for i := range count {
			s.Add(name(i))
		}
		s.Save()
	case 3:
		h := OpenHash(st, k, store.Item{}, 1)
		for i := range count {
			h.Put(Field{Name: name(i), Value: name(i * i), ExpireAt: int64(random.IntN(4) * 1000)})
		}
		h.Save()
	case 4:
		z := OpenSortedSet(st, k, store.Item{})
		for i := range count {
			z.Put(name(i), float64(random.IntN(20)))
		}
		z.Save()
	case 5:
		x := OpenStream(st, k, store.Item{})
		for i := range count {
			x.Add(ID{Ms: uint64(i * i), Seq: 1}, [][]byte{name(i % 3), name(i)})
		}
		x.PutGroup(name(1), &Group{Last: ID{Ms: 1}})
		x.Save()
	}
	if random.IntN(2) == 0 {
		st.SetExpiry(k, 5000)
	}
}

// describe returns a description of a key's contents, exercising every access path.
func (p partitions) describe(t require.TestingT, key string, shift int64) string {
	st := p.of([]byte(key))
	it, _ := st.Get([]byte(key))
	expireAt := it.ExpireAt
	if expireAt != 0 {
		expireAt -= shift
	}
	var lines []string
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	switch it.Kind {
	case store.String:
		add("%q", it.Value)
	case store.List:
		l := OpenList(st, []byte(key), it)
		l.Each(0, func(e []byte) bool { add("%q", e); return true })
	case store.Set:
		s := OpenSet(st, []byte(key), it)
		s.Each(0, func(e []byte) bool { add("%q %t", e, s.Has(e)); return true })
		slices.Sort(lines)
	case store.Hash:
		h := OpenHash(st, []byte(key), it, 1)
		h.Each(func(f Field) bool {
			g, exists := h.Get(f.Name)
			require.True(t, exists)
			if g.ExpireAt != 0 {
				g.ExpireAt -= shift
			}
			add("%q %q %d", g.Name, g.Value, g.ExpireAt)
			return true
		})
		slices.Sort(lines)
		for _, now := range []int64{1000, 1001, 2001, 3001} {
			later := OpenHash(st, []byte(key), it, now+shift)
			add("%d over at %d", later.NumExpired(), now)
		}
	case store.SortedSet:
		z := OpenSortedSet(st, []byte(key), it)
		z.Each(0, func(member []byte, score float64) bool {
			rank, same, exists := z.Rank(member)
			require.True(t, exists)
			add("%d %q %v %v", rank, member, score, same)
			return true
		})
	case store.Stream:
		s := OpenStream(st, []byte(key), it)
		s.Each(ID{}, func(e *StreamEntry) bool {
			add("%d %v %d", s.CountBefore(e.ID, true), e.ID, e.Fields)
			e.Each(func(name, value []byte) { add("%q %q", name, value) })
			return true
		})
		s.EachGroup(func(name []byte, g *Group) bool { add("%q %v", name, *g); return true })
	}
	return fmt.Sprintf("%d version %d until %d: %s", it.Kind, it.Version, expireAt, strings.Join(lines, ", "))
}

func TestRepartitioningPreservesValues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sizes := rapid.SampledFrom([]int{1, 2, 4, 16})
		from := make(partitions, sizes.Draw(t, "from"))
		for i := range from {
			from[i] = store.New(uint64(i))
		}
		var keys []string
		for n := range rapid.IntRange(0, 30).Draw(t, "keys") {
			keys = append(keys, strings.Repeat("k", n))
			from.fill(keys[n], rapid.IntRange(0, 1000).Draw(t, "seed"))
		}
		shift := rapid.SampledFrom([]int64{0, 0, 7_000_000}).Draw(t, "shift")
		size := sizes.Draw(t, "to")
		to := from.repartition(t, size, shift)
		count := 0
		for i, other := range from.repartition(t, size, shift) {
			require.Equal(t, to[i].Hash(), other.Hash(), "all replicas must be identical")
			count += other.Len()
		}
		require.Equal(t, len(keys), count)
		back := to.repartition(t, len(from), 0)
		for _, key := range keys {
			want := from.describe(t, key, 0)
			require.Equal(t, want, to.describe(t, key, shift))
			require.Equal(t, want, back.describe(t, key, shift))
		}
		for _, st := range to {
			require.False(t, st.Feed.Changes(st.Revision()-1, func(store.Change) bool { return true }), "earlier changes are unavailable")
			require.True(t, st.SetSince([]byte("not there"), st.Revision()-1))
			require.False(t, st.SetSince([]byte("not there"), st.Revision()))
		}
	})
}
