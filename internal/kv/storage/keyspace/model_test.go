package keyspace

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/long"
)

// storePair holds two stores that receive the same operations. The second is occasionally rebuilt from a snapshot, like a
// restored replica.
type storePair struct {
	t        *testing.T
	random   *rand.Rand
	a, b     *store.Store
	snapshot *store.Snapshot // of a, kept open while a changes
	frozen   []byte
	now      int64
}

func newPair(t *testing.T, seed uint64) *storePair {
	return &storePair{t: t, random: rand.New(rand.NewPCG(seed, 1)), a: store.New(9), b: store.New(9), now: 1000}
}

func (p *storePair) item(st *store.Store, key string) store.Item {
	it, _ := st.Get([]byte(key))
	return it
}

// both applies f to both stores and requires equal results.
func (p *storePair) both(f func(st *store.Store) any) any {
	x, y := f(p.a), f(p.b)
	require.Equal(p.t, x, y)
	return x
}

// snapshotOrRestore randomly restores b from a snapshot of a, opens a snapshot, or checks that the open snapshot is unaffected by
// later writes.
func (p *storePair) snapshotOrRestore() {
	var b bytes.Buffer
	switch p.random.IntN(3) {
	case 0:
		s := p.a.Snapshot()
		_, err := s.WriteTo(&b)
		require.NoError(p.t, err)
		s.Release()
		p.b = store.New(1)
		require.NoError(p.t, p.b.Restore(&b))
	case 1:
		if p.snapshot == nil {
			p.snapshot = p.a.Snapshot()
			_, err := p.snapshot.WriteTo(&b)
			require.NoError(p.t, err)
			p.frozen = b.Bytes()
		}
	default:
		if p.snapshot != nil {
			_, err := p.snapshot.WriteTo(&b)
			require.NoError(p.t, err)
			require.True(p.t, bytes.Equal(p.frozen, b.Bytes()), "later writes modified the snapshot")
			p.snapshot.Release()
			p.snapshot = nil
		}
	}
	require.Equal(p.t, p.a.Hash(), p.b.Hash())
	require.Equal(p.t, p.a.Revision(), p.b.Revision())
}

// requireEmptyAfterDelete deletes all keys and checks that no memory is still accounted for.
func (p *storePair) requireEmptyAfterDelete() {
	p.b.Clear()
	for _, key := range []string{"k", "copy", "renamed"} {
		p.a.Delete([]byte(key))
	}
	for p.a.Reclaim(10) {
	}
	require.Zero(p.t, p.a.Len())
	require.Zero(p.t, p.a.Bytes())
}

func (p *storePair) name() []byte {
	n := p.random.IntN(300)
	if p.random.IntN(100) == 0 {
		return bytes.Repeat([]byte{byte('a' + n%5)}, 900+n)
	}
	return fmt.Appendf(nil, "name%d", n)
}

// phaseSteps is the length of the phases in which a collection alternately grows and shrinks.
const phaseSteps = 1000

func steps() int { return long.Pick(2, 5) * phaseSteps }

func isGrowing(step int) bool { return step/phaseSteps%2 == 0 }

func TestListMatchesModel(t *testing.T) {
	for seed := range uint64(3) {
		p := newPair(t, seed)
		var model []string
		for i := range steps() {
			grows, element := isGrowing(i), p.name()
			at := p.random.IntN(len(model) + 1)
			n := min(1+p.random.IntN(3), len(model)-at)
			choice := p.random.IntN(5)
			p.both(func(st *store.Store) any {
				l := OpenList(st, []byte("k"), p.item(st, "k"))
				switch {
				case grows || choice == 0:
					l.Insert(at, element)
				case choice == 1 && at < len(model):
					l.Replace(at, element)
				default:
					l.Remove(at, n)
				}
				l.Save()
				return l.Len()
			})
			switch {
			case grows || choice == 0:
				model = slices.Insert(model, at, string(element))
			case choice == 1 && at < len(model):
				model[at] = string(element)
			default:
				model = slices.Delete(model, at, at+n)
			}
			if i%100 == 0 {
				p.snapshotOrRestore()
				l := OpenList(p.b, []byte("k"), p.item(p.b, "k"))
				require.Equal(t, len(model) > 0, l.Exists())
				got := []string{}
				l.Each(0, func(e []byte) bool { got = append(got, string(e)); return true })
				require.Equal(t, append([]string{}, model...), got)
			}
		}
		p.requireEmptyAfterDelete()
	}
}

func TestSetMatchesModel(t *testing.T) {
	for seed := range uint64(3) {
		p := newPair(t, seed)
		model := map[string]bool{}
		for i := range steps() {
			adds, member := isGrowing(i), p.name()
			if at := p.random.IntN(1000); at%4 == 0 && len(model) > 0 {
				delete(model, p.both(func(st *store.Store) any {
					s := OpenSet(st, []byte("k"), p.item(st, "k"))
					defer s.Save()
					taken := string(s.At(at % s.Len()))
					s.RemoveAt(at % s.Len())
					return taken
				}).(string))
			}
			changed := p.both(func(st *store.Store) any {
				s := OpenSet(st, []byte("k"), p.item(st, "k"))
				defer s.Save()
				if adds {
					return s.Add(member)
				}
				return s.Remove(member)
			})
			require.Equal(t, model[string(member)] != adds, changed)
			if delete(model, string(member)); adds {
				model[string(member)] = true
			}
			if i%100 == 0 {
				p.snapshotOrRestore()
				s := OpenSet(p.b, []byte("k"), p.item(p.b, "k"))
				require.Equal(t, len(model), s.Len())
				seen := map[string]bool{}
				for cursor := uint64(0); ; {
					cursor = s.Scan(cursor, 7, func(m []byte) bool {
						require.True(t, model[string(m)] && !seen[string(m)])
						seen[string(m)] = true
						return len(seen)%3 != 0
					})
					if cursor == 0 {
						break
					}
				}
				require.Len(t, seen, len(model))
			}
		}
		p.requireEmptyAfterDelete()
	}
}

func TestHashWithExpiryMatchesModel(t *testing.T) {
	for seed := range uint64(3) {
		p := newPair(t, seed)
		model := map[string]Field{}
		for i := range steps() {
			p.now += int64(p.random.IntN(3))
			f := Field{Name: p.name(), Value: p.name()}
			if p.random.IntN(3) == 0 {
				f.ExpireAt = p.now + int64(p.random.IntN(900))
			}
			puts := isGrowing(i) || p.random.IntN(3) == 0
			for name, f := range model {
				if f.ExpireAt != 0 && p.now > f.ExpireAt {
					delete(model, name)
				}
			}
			_, was := model[string(f.Name)]
			changed := p.both(func(st *store.Store) any {
				h := OpenHash(st, []byte("k"), p.item(st, "k"), p.now)
				defer h.Save()
				if i%200 == 0 {
					h.DropExpired(100)
				}
				if puts {
					return h.Put(f)
				}
				return h.Delete(f.Name)
			})
			require.Equal(t, was != puts, changed)
			if delete(model, string(f.Name)); puts {
				model[string(f.Name)] = f
			}
			if i%100 == 0 {
				p.snapshotOrRestore()
				h := OpenHash(p.b, []byte("k"), p.item(p.b, "k"), p.now)
				require.Equal(t, len(model), h.Len())
				n := 0
				h.Each(func(f Field) bool {
					require.Equal(t, model[string(f.Name)], f)
					n++
					return true
				})
				require.Equal(t, len(model), n)
			}
		}
		p.now = math.MaxInt64
		for range 2 {
			h := OpenHash(p.a, []byte("k"), p.item(p.a, "k"), p.now)
			h.DropExpired(math.MaxInt)
			h.Each(func(f Field) bool { require.Zero(t, f.ExpireAt); return true })
			h.Save()
		}
		p.requireEmptyAfterDelete()
	}
}

func TestSortedSetMatchesModel(t *testing.T) {
	type scored struct {
		member string
		score  float64
	}
	order := func(a, b scored) int { return cmp.Or(cmp.Compare(a.score, b.score), cmp.Compare(a.member, b.member)) }
	scores := []float64{math.Inf(-1), -5.5, -1, 0, 0.1, 1, 2, 1e300, math.Inf(1)}
	for seed := range uint64(3) {
		p := newPair(t, seed)
		var model []scored
		for i := range steps() {
			puts := isGrowing(i) || p.random.IntN(3) == 0
			e := scored{string(p.name()), scores[p.random.IntN(len(scores))]}
			at := slices.IndexFunc(model, func(s scored) bool { return s.member == e.member })
			changed := p.both(func(st *store.Store) any {
				s := OpenSortedSet(st, []byte("k"), p.item(st, "k"))
				defer s.Save()
				if puts {
					before := s.Len()
					s.Put([]byte(e.member), e.score)
					return s.Len() > before
				}
				return s.Remove([]byte(e.member))
			})
			require.Equal(t, at >= 0 != puts, changed)
			if at >= 0 {
				model = slices.Delete(model, at, at+1)
			}
			if puts {
				n, _ := slices.BinarySearchFunc(model, e, order)
				model = slices.Insert(model, n, e)
			}
			if i%100 == 0 {
				p.snapshotOrRestore()
				s := OpenSortedSet(p.b, []byte("k"), p.item(p.b, "k"))
				require.Equal(t, len(model), s.Len())
				n := 0
				s.Each(0, func(m []byte, score float64) bool {
					require.Equal(t, model[n], scored{string(m), score})
					n++
					return true
				})
				require.Equal(t, len(model), n)
				if n > 0 {
					n = p.random.IntN(n)
					rank, _, exists := s.Rank([]byte(model[n].member))
					require.True(t, exists)
					require.Equal(t, n, rank)
					count := 0
					for _, m := range model {
						if m.score <= e.score {
							count++
						}
					}
					require.Equal(t, count, s.CountBelowScore(e.score, true))
				}
				if i%500 == 0 && len(model) > 10 {
					from, k := p.random.IntN(5), p.random.IntN(5)
					p.both(func(st *store.Store) any {
						s := OpenSortedSet(st, []byte("k"), p.item(st, "k"))
						s.RemoveRange(from, k)
						s.Save()
						return s.Len()
					})
					model = slices.Delete(model, from, from+k)
				}
			}
		}
		p.requireEmptyAfterDelete()
	}
}

func TestStreamMatchesModel(t *testing.T) {
	type delivery struct{ consumer, count int }
	for seed := range uint64(3) {
		p := newPair(t, seed)
		var model []ID
		pending := map[ID]delivery{}
		last := ID{}
		consumer := func(s *Stream, g *Group, n int) (c Consumer) {
			name := fmt.Appendf(nil, "consumer\x00%d", n)
			if c, exists := s.Consumer(g, name); exists {
				return c
			}
			s.PutConsumer(g, name, &c)
			return c
		}
		for i := range steps() {
			last.Ms += uint64(p.random.IntN(3))
			last.Seq += uint64(1 + p.random.IntN(300))
			fields := [][]byte{fmt.Appendf(nil, "f%d", p.random.IntN(50)/49), p.name()}
			choice, n := p.random.IntN(4), p.random.IntN(4)
			grows := isGrowing(i)
			at := ID{}
			if len(model) > 0 {
				at = model[p.random.IntN(len(model))]
			}
			p.both(func(st *store.Store) any {
				s := OpenStream(st, []byte("k"), p.item(st, "k"))
				g, exists := s.Group([]byte("g"))
				if !exists {
					s.PutGroup([]byte("g"), &g)
				}
				switch {
				case choice == 0 && len(model) > 0:
					c := consumer(&s, &g, n)
					s.Deliver(&g, &c, Pending{ID: at, Delivered: int64(i), Count: uint64(i)})
				case choice == 1:
					s.Acknowledge(&g, at)
				case grows:
					s.Add(last, fields)
				case choice == 2:
					s.Delete(at)
				default:
					s.DropFirst(min(n, s.Len()))
				}
				s.Save()
				return s.Len()
			})
			switch {
			case choice == 0 && len(model) > 0:
				pending[at] = delivery{n, i}
			case choice == 1:
				delete(pending, at)
			case grows:
				model = append(model, last)
			case choice == 2:
				model = slices.DeleteFunc(model, func(id ID) bool { return id == at })
			default:
				model = model[min(n, len(model)):]
			}
			if i%100 != 0 {
				continue
			}
			p.snapshotOrRestore()
			s := OpenStream(p.b, []byte("k"), p.item(p.b, "k"))
			g, _ := s.Group([]byte("g"))
			require.Equal(t, len(model), s.Len())
			require.Equal(t, len(pending), s.NumPending(&g))
			rank, owned := 0, 0
			s.Each(ID{}, func(e *StreamEntry) bool {
				require.Equal(t, model[rank], e.ID)
				require.Equal(t, rank, s.CountBefore(e.ID, false))
				rank++
				return true
			})
			s.EachBack(MaxID, func(e *StreamEntry) bool {
				rank--
				require.Equal(t, model[rank], e.ID)
				return true
			})
			require.Zero(t, rank)
			s.EachConsumer(&g, func(_ []byte, c *Consumer) bool {
				owned += s.NumOwned(&g, c)
				s.EachOwned(&g, c, ID{}, func(d *Pending) bool {
					require.Equal(t, fmt.Sprintf("consumer\x00%d", pending[d.ID].consumer), string(s.Owner(&g, d)))
					require.EqualValues(t, pending[d.ID].count, d.Count)
					return true
				})
				return true
			})
			require.Equal(t, len(pending), owned)
		}
		for _, st := range []*store.Store{p.a, p.b} {
			s := OpenStream(st, []byte("k"), p.item(st, "k"))
			g, _ := s.Group([]byte("g"))
			s.DropGroup([]byte("g"), &g)
			require.Equal(t, len(model), s.StoredLen(), "dropping a group removes all its records")
			s.Save()
		}
		p.requireEmptyAfterDelete()
	}
}

func TestRenameAndCopyCollections(t *testing.T) {
	for _, n := range []int{3, 1000} {
		p := newPair(t, 1)
		l := OpenList(p.a, []byte("k"), store.Item{})
		for i := range n {
			l.Insert(i, fmt.Appendf(nil, "element %d", i))
		}
		l.Save()
		p.a.Copy([]byte("k"), []byte("copy"))
		p.a.Rename([]byte("k"), []byte("renamed"))
		p.a.SetExpiry([]byte("renamed"), 77)
		p.a.Set([]byte("copy"), []byte("a string"), 0)
		for p.a.Reclaim(1) {
		}
		it := p.item(p.a, "renamed")
		l = OpenList(p.a, []byte("renamed"), it)
		require.Equal(t, n, l.Len())
		require.EqualValues(t, 77, it.ExpireAt)
		require.Equal(t, fmt.Sprintf("element %d", n/2), string(l.At(n/2)))
		require.False(t, p.item(p.a, "k").Exists())
		p.requireEmptyAfterDelete()
	}
}
