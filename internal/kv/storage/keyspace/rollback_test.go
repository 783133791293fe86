package keyspace

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// randomMutation applies a random mutation to one of a few keys.
func randomMutation(random *rand.Rand, st *store.Store) {
	key, other := fmt.Appendf(nil, "key%d", random.IntN(6)), fmt.Appendf(nil, "key%d", random.IntN(6))
	it, exists := st.Get(key)
	name := fmt.Appendf(nil, "name%d", random.IntN(400))
	many := 1 + random.IntN(2)*random.IntN(300)
	switch kind := random.IntN(12); {
	case kind == 0:
		st.Delete(key)
	case kind == 1 && exists && string(key) != string(other):
		st.Rename(key, other)
	case kind == 2 && exists && string(key) != string(other):
		st.Copy(key, other)
	case kind == 3 && exists:
		st.SetExpiry(key, int64(random.IntN(3)*1000))
	case kind == 4 && random.IntN(20) == 0:
		st.Clear()
	case !exists && kind < 7, exists && it.Kind == store.String:
		st.Set(key, name, 0)
	case exists && it.Kind == store.List, !exists && kind == 7:
		l := OpenList(st, key, it)
		for range many {
			l.Insert(random.IntN(l.Len()+1), name)
		}
		if n := random.IntN(l.Len()); random.IntN(4) == 0 {
			l.Remove(0, n)
		}
		l.Save()
	case exists && it.Kind == store.Hash, !exists && kind == 8:
		h := OpenHash(st, key, it, 1)
		for i := range many {
			h.Put(Field{Name: fmt.Appendf(nil, "%s%d", name, i), Value: name, ExpireAt: int64(random.IntN(2) * 5000)})
		}
		h.Delete(name)
		h.Save()
	default:
		z := OpenSortedSet(st, key, it)
		for i := range many {
			z.Put(fmt.Appendf(nil, "%s%d", name, i), float64(random.IntN(20)))
		}
		if random.IntN(4) == 0 {
			z.RemoveRange(0, random.IntN(z.Len()))
		}
		z.Save()
	}
}

func TestRollbackRestoresState(t *testing.T) {
	for seed := range uint64(8) {
		p := newPair(t, seed)
		p.a.Feed.KeepHistory(1 << 20)
		for range 20 {
			same := p.random.Uint64()
			p.both(func(st *store.Store) any {
				random := rand.New(rand.NewPCG(same, 0))
				for range 10 {
					randomMutation(random, st)
				}
				return nil
			})
			revision := p.a.Revision()
			p.a.Begin()
			for range p.random.IntN(30) {
				randomMutation(p.random, p.a)
			}
			if p.random.IntN(3) > 0 {
				p.a.Rollback()
			} else { // commit, and bring the other store up to date
				p.a.Commit()
				p.b = restored(t, p.a)
			}
			p.snapshotOrRestore()
			require.True(t, p.a.Feed.Changes(revision-1, func(store.Change) bool { return true }))
		}
		if p.snapshot != nil {
			p.snapshot.Release()
		}
		for i := range 6 {
			p.a.Delete(fmt.Appendf(nil, "key%d", i))
		}
		p.requireEmptyAfterDelete()
	}
}

// An inner rollback must match never having made its changes, and an outer one must also undo committed inner changes.
func TestNestedRollback(t *testing.T) {
	for seed := range uint64(8) {
		p := newPair(t, seed)
		mutate := func() {
			for range p.random.IntN(12) {
				randomMutation(p.random, p.a)
			}
		}
		for range 20 {
			mutate()
			outer := p.a.Hash()
			p.a.Begin()
			for range 3 {
				mutate()
				inner := p.a.Hash()
				p.a.Begin()
				if mutate(); p.random.IntN(2) == 0 {
					p.a.Commit()
					continue
				}
				p.a.Rollback()
				require.Equal(t, inner, p.a.Hash())
			}
			if mutate(); p.random.IntN(3) == 0 {
				p.a.Commit()
			} else {
				p.a.Rollback()
				require.Equal(t, outer, p.a.Hash())
			}
		}
		p.b = restored(t, p.a)
		for i := range 6 {
			p.a.Delete(fmt.Appendf(nil, "key%d", i))
		}
		p.requireEmptyAfterDelete()
	}
}

func TestLogicalSizeIsTheSameOnAllReplicas(t *testing.T) {
	st, random, differing := store.New(1), rand.New(rand.NewPCG(1, 2)), 0
	for range 40 {
		for range 10 {
			randomMutation(random, st)
		}
		other := restored(t, st)
		st.Scan(0, 100, func(key []byte, it store.Item) bool {
			same, _ := other.Get(key)
			require.Equal(t, st.LogicalSizeOf(key, it), other.LogicalSizeOf(key, same))
			if st.SizeOf(key, it) != other.SizeOf(key, same) {
				differing++
			}
			return true
		})
	}
	require.Positive(t, differing, "the replicas should have divided some collection differently")
}

func restored(t *testing.T, from *store.Store) *store.Store {
	var b bytes.Buffer
	s := from.Snapshot()
	defer s.Release()
	_, err := s.WriteTo(&b)
	require.NoError(t, err)
	st := store.New(1)
	require.NoError(t, st.Restore(&b))
	return st
}
