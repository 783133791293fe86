package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// TestSplitHalvesAreIndependent splits a store and keeps writing to both halves, comparing each with a store that only
// ever held that half's keys.
func TestSplitHalvesAreIndependent(t *testing.T) {
	defer func(was int) { groupRecords = was }(groupRecords)
	rapid.Check(t, func(t *rapid.T) {
		groupRecords = rapid.SampledFrom([]int{2, 50, 2048}).Draw(t, "groupRecords")
		keys := rapid.SampledFrom([]int{10, 300, 1000}).Draw(t, "keys")
		name := func(i int) []byte {
			if i%7 == 0 { // the slot of database 1 is in the first half, that of 9 in the second
				return ring.Spread.AppendStoredKey(nil, 1+i/7%2*8, fmt.Append(nil, i))
			}
			return fmt.Append(nil, "key-", i)
		}
		write := func(t *rapid.T, stores ...*Store) {
			i, length := rapid.IntRange(0, keys-1).Draw(t, "key"), rapid.SampledFrom([]int{3, 40, 70_000}).Draw(t, "length")
			expireAt, kind := rapid.SampledFrom([]int64{0, 0, 5, 900}).Draw(t, "expireAt"), rapid.IntRange(0, 5).Draw(t, "what")
			for _, s := range stores {
				switch kind {
				case 0:
					s.Delete(name(i))
				case 1:
					addMembers(s, name(i), i, length/10)
				default:
					s.Set(name(i), bytes.Repeat([]byte{byte(i)}, length), expireAt)
				}
			}
		}
		seed := rapid.Uint64().Draw(t, "seed")
		s, twin := New(seed), New(seed)
		for i := range keys {
			s.Set(name(i), fmt.Append(nil, i), 0)
			twin.Set(name(i), fmt.Append(nil, i), 0)
		}
		for range rapid.IntRange(0, 50).Draw(t, "before") {
			write(t, s, twin)
		}
		lower, upper := ring.AllSlots.Halves()
		halves := [2]*Store{s}
		frozen := s.Snapshot()
		var before bytes.Buffer
		_, err := frozen.WriteTo(&before)
		require.NoError(t, err)
		inUse := rapid.Bool().Draw(t, "a snapshot is in use")
		if !inUse {
			frozen.Release()
		}
		halves[1] = s.Split(lower, upper, 1)
		var want [2]*Store // reference store for each half
		for n, own := range []ring.Range{lower, upper} {
			want[n] = New(0)
			_, err = Distribute(bytes.NewReader(before.Bytes()), func(key []byte) *Store {
				if own.Has(ring.Slot(key)) {
					return want[n]
				}
				return nil
			}, 0)
			require.NoError(t, err)
			want[n].revision, want[n].tombstones = twin.revision+1, twin.tombstones
		}
		requireSame := func(n int) {
			require.Equal(t, want[n].Hash(), halves[n].Hash())
			require.Equal(t, want[n].Len(), halves[n].Len())
			for d := range ring.Databases {
				require.Equal(t, want[n].Database(d).Keys, halves[n].Database(d).Keys)
			}
		}
		requireSame(0)
		requireSame(1)
		for range rapid.IntRange(0, 30).Draw(t, "after") {
			n := rapid.IntRange(0, 1).Draw(t, "half")
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 0:
				halves[n].Slots.Prune(rapid.IntRange(1, 500).Draw(t, "limit"))
			case 1:
				p := halves[n].Snapshot()
				var b bytes.Buffer
				_, err := p.WriteTo(&b)
				require.NoError(t, err)
				p.Release()
				require.Equal(t, want[n].Hash(), mustRestore(t, b.Bytes()).Hash())
			case 2:
				cleared := rapid.IntRange(0, 9).Draw(t, "rarely") == 0
				if cleared {
					halves[n].Clear()
					want[n].Clear()
				}
			default:
				i := rapid.IntRange(0, keys-1).Draw(t, "key")
				if [2]ring.Range{lower, upper}[n].Has(ring.Slot(name(i))) {
					v := bytes.Repeat([]byte{byte(i + 1)}, rapid.SampledFrom([]int{1, 3, 40}).Draw(t, "length"))
					for _, s := range []*Store{halves[n], want[n]} {
						s.Set(name(i), v, 0)
					}
				}
			}
			requireSame(n)
		}
		for n, half := range halves {
			for range 4*keys + 100 {
				half.Slots.Prune(100)
			}
			require.True(t, half.Slots.IsPruned())
			requireInvariants(t, half)
			requireSame(n)
			require.Equal(t, want[n].Len(), half.index.count)
			require.Equal(t, want[n].expiry.expirySum, half.expiry.expirySum)
			require.Equal(t, want[n].collections, half.collections)
			for half.Reclaim(100) {
			}
			require.Equal(t, want[n].arena.live, half.arena.live)
			require.Equal(t, half.arena.live+half.nodes.used, half.Bytes())
		}
		if inUse {
			var after bytes.Buffer
			_, err := frozen.WriteTo(&after)
			require.NoError(t, err)
			require.True(t, bytes.Equal(before.Bytes(), after.Bytes()), "the split modified the snapshot")
		}
	})
}

// TestRepeatedSplitBeforePruning splits stores that still hold foreign keys from earlier splits.
func TestRepeatedSplitBeforePruning(t *testing.T) {
	defer func(was int) { groupRecords = was }(groupRecords)
	for try := range 100 {
		groupRecords = 1 + try%20
		rnd := rand.New(rand.NewPCG(uint64(try), 1))
		s := New(rnd.Uint64())
		for i := range 60 {
			s.Set(fmt.Append(nil, "key-", i), []byte("0"), 0)
		}
		halves := map[ring.Range]*Store{ring.AllSlots: s}
		check := func() {
			total := 0
			for own, h := range halves {
				n := 0
				for i := range 60 {
					if own.Has(ring.Slot(fmt.Append(nil, "key-", i))) {
						n++
					}
				}
				require.Equal(t, n, h.Len(), "%v try %d", own, try)
				total += h.Len()
				requireInvariants(t, h)
				seen := 0
				for c, more := uint64(0), true; more; more = c != 0 {
					c = h.Scan(c, 10, func([]byte, Item) bool { seen++; return true })
				}
				require.Equal(t, n, seen, "%v try %d", own, try)
			}
			require.Equal(t, 60, total)
		}
		for range 40 {
			for own, h := range halves {
				switch rnd.IntN(5) {
				case 0:
					h.Slots.Prune(1 + rnd.IntN(20))
				case 1:
					if own.Len() > 1000 {
						lower, upper := own.Halves()
						delete(halves, own)
						halves[upper] = h.Split(lower, upper, 1)
						halves[lower] = h
					}
				default:
					key := fmt.Append(nil, "key-", rnd.IntN(60))
					if own.Has(ring.Slot(key)) {
						if rnd.IntN(3) == 0 {
							h.Begin()
							h.Set(key, fmt.Append(nil, rnd.IntN(1000)), 0)
							if rnd.IntN(2) == 0 {
								h.Rollback()
							} else {
								h.Commit()
							}
						} else {
							h.Set(key, fmt.Append(nil, rnd.IntN(1000)), 0)
						}
					}
				}
				break
			}
			check()
		}
	}
}

// TestSplitLargeStoreWithoutCopying does five rounds of splits, as when three nodes become five. This must take little
// memory, and far less work than reading every key in every round.
func TestSplitLargeStoreWithoutCopying(t *testing.T) {
	const keys, rounds, step, listOfChunks = 600_000, 5, 100, 300 << 10
	first := New(1)
	for i := range keys {
		first.Set(fmt.Append(nil, "key-", i), make([]byte, 40), int64(i%2*i))
	}
	before, wholeData := first.MemoryBytes(), first.Bytes()
	stores, work := map[ring.Range]*Store{ring.AllSlots: first}, 0
	for range rounds {
		halves := map[ring.Range]*Store{}
		for own, s := range stores {
			lower, upper := own.Halves()
			halves[lower], halves[upper] = s, s.Split(lower, upper, 1)
		}
		stores = halves
		for _, s := range stores {
			for work += step; s.Slots.Prune(step); work += step {
			}
		}
	}
	var count, expiring int
	var memory, data int64
	for _, s := range stores {
		requireInvariants(t, s)
		count, expiring, memory, data = count+s.Len(), expiring+s.expiry.count, memory+s.MemoryBytes(), data+s.Bytes()
	}
	require.Equal(t, []int{keys, keys / 2}, []int{count, expiring})
	require.Equal(t, wholeData, data)
	t.Logf("memory: %d bytes before, %d after; work: %d key visits", before, memory, work)
	require.Less(t, float64(memory), 1.5*float64(before))
	require.Less(t, work, 2*keys*rounds/4)
}

// addMembers sets a key to a tree-backed list of count+1 elements.
func addMembers(s *Store, key []byte, from, count int) {
	c := Collection{}
	root := s.Tree(nil, List, 0, tree.Root{})
	for i := range count + 1 {
		root.Append(fmt.Append(nil, "member-", from+i))
	}
	c.Trees[0] = root.Root
	s.Put(key, List, &c, 0)
}

// BenchmarkSplit measures a split, including the pruning of both halves.
func BenchmarkSplit(b *testing.B) {
	for _, keys := range []int{10_000, 1_000_000} {
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			lower, upper := ring.AllSlots.Halves()
			for b.Loop() {
				b.StopTimer()
				s := New(1)
				for i := range keys {
					s.Set(fmt.Append(nil, "key-", i), make([]byte, 64), 0)
				}
				b.StartTimer()
				for _, half := range []*Store{s.Split(lower, upper, 1), s} {
					for half.Slots.Prune(1000) {
					}
				}
			}
		})
	}
}

func TestHalvesOfASplitKeepOnlyTheCountsOfTheirOwnSlots(t *testing.T) {
	s := New(1)
	for i := range 2000 {
		s.Set(fmt.Append(nil, i), []byte("v"), 0)
	}
	whole := s.slots.memory()
	child := s.Split(ring.Range{End: ring.Slots / 2}, ring.Range{First: ring.Slots / 2, End: ring.Slots}, 1)
	require.Equal(t, whole, s.slots.memory()+child.slots.memory())
}
