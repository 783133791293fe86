package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func withPolicy(policy, databases string) *Store {
	s := New(1)
	s.SetEvictionPolicies(eviction.Settings{Policy: policy, Databases: databases}.Policies())
	return s
}

func noneLocked([]byte) bool { return false }

// shrinkTo evicts keys as a leader does, and applies the same entries to the followers.
func shrinkTo(t *testing.T, keys int, leader *Store, followers ...*Store) {
	for leader.Len() > keys {
		v := leader.Evictor.ChooseVictims(InMemory, 0, int64(leader.Len()-keys)*(leader.Bytes()/int64(leader.Len())), noneLocked)
		require.NotEmpty(t, v.Keys)
		for _, s := range append(followers, leader) {
			s.Evictor.ApplyHints(v.Hints)
			for _, key := range v.Keys {
				require.True(t, s.Evict(key))
			}
		}
	}
}

func numberedKey(i int) []byte { return fmt.Appendf(nil, "%06d", i) }

// survivors returns how many of the keys from one number up to another exist.
func survivors(s *Store, from, to int) (n int) {
	for i := from; i < to; i++ {
		if _, ok := s.Get(numberedKey(i)); ok {
			n++
		}
	}
	return n
}

// Keys 0 to 499 are read, and 500 to 999 are modified. All even keys have a TTL, which is shorter for lower numbers.
func TestPoliciesChooseTheirVictims(t *testing.T) {
	for policy, check := range map[string]func(s *Store){
		"lru":    func(s *Store) { require.Equal(t, 1000, survivors(s, 0, 1000)) },
		"lfu":    func(s *Store) { require.Equal(t, 1000, survivors(s, 0, 1000)) },
		"random": func(s *Store) { require.InDelta(t, 875, survivors(s, 0, 1000), 50) },
		"lrm": func(s *Store) {
			require.Equal(t, 500, survivors(s, 500, 1000))
			require.Less(t, survivors(s, 0, 500), 470)
		},
		"ttl": func(s *Store) { require.Greater(t, survivors(s, 2000, 4000), 1990) },
	} {
		for _, scope := range []string{"allkeys-", "volatile-"} {
			if _, err := eviction.ParsePolicy(scope + policy); err != nil {
				continue
			}
			t.Log(scope + policy)
			s := withPolicy(scope+policy, "")
			for i := range 4000 {
				s.Set(numberedKey(i), []byte("value"), int64((i+1)%2*(i+1)))
			}
			for s.Len() > 3500 {
				for i := range 1000 {
					s.RecordUse(numberedKey(i), i >= 500)
				}
				shrinkTo(t, s.Len()-100, s)
			}
			check(s)
			for i := 1; i < 4000 && scope == "volatile-"; i += 2 {
				require.Equal(t, 1, survivors(s, i, i+1))
			}
		}
	}
}

func TestOnlyUnlockedKeysOfEvictingDatabasesAreChosen(t *testing.T) {
	for _, policy := range eviction.Names() {
		s := withPolicy(policy, "1=noeviction")
		for i := range 300 {
			s.Set(append(slices.Clone(ring.Anchor(1)), numberedKey(i)...), make([]byte, 1000), 5)
		}
		require.Zero(t, s.Evictor.EvictableBytes())
		for i := range 30 {
			s.Set(numberedKey(i), make([]byte, 100), 5)
			s.RecordUse(numberedKey(i), true)
		}
		for range 100 {
			s.Evictor.SampleEvictable()
			for _, key := range s.Evictor.ChooseVictims(InMemory, 0, 1, func(key []byte) bool { return string(key) == "000007" }).Keys {
				s.Evict(key)
			}
		}
		if policy == "noeviction" {
			require.Equal(t, 330, s.Len())
			continue
		}
		require.Equal(t, [ring.Databases]uint64{29}, s.EvictedKeys(), policy)
		require.Equal(t, 1, survivors(s, 7, 8))
		require.InDelta(t, 140, s.Evictor.EvictableBytes(), 20)
	}
}

func TestUsesFollowKeysThroughIndexChanges(t *testing.T) {
	s := withPolicy("allkeys-lfu", "")
	check := func(s *Store, from, to int) (found int) {
		for i := from; i < to; i++ {
			if count, ok := s.Evictor.UseCount(numberedKey(i)); ok {
				require.Equal(t, i%4, count, i)
				found++
			}
		}
		return found
	}
	var snapshot *Snapshot
	for i := range 3000 {
		s.Set(numberedKey(i), nil, 0)
		for range i % 4 {
			s.RecordUse(numberedKey(i), false)
		}
		if i == 1500 {
			snapshot = s.Snapshot()
		}
	}
	snapshot.Release()
	require.Equal(t, 3000, check(s, 0, 3000))
	lower, upper := ring.AllSlots.Halves()
	child := s.Split(lower, upper, 1)
	for _, half := range []*Store{s, child} {
		for half.Slots.Prune(1000) {
		}
		for i := range 2700 {
			half.Delete(numberedKey(i))
		}
	}
	require.Equal(t, 300, check(s, 0, 3000)+check(child, 0, 3000))
}

func TestNewLeaderKnowsWhichKeysAreInUse(t *testing.T) {
	for _, policy := range []string{"allkeys-lru", "allkeys-lfu"} {
		leader, follower, next := withPolicy(policy, ""), withPolicy(policy, ""), 0
		write := func(keys int, stores ...*Store) {
			for range keys {
				for _, s := range stores {
					s.Set(numberedKey(next), nil, 0)
				}
				next++
			}
		}
		write(2000, leader, follower)
		for range 40 {
			for i := range 200 {
				leader.RecordUse(numberedKey(i), false)
			}
			write(100, leader, follower)
			shrinkTo(t, 2000, leader, follower)
		}
		require.Equal(t, leader.Hash(), follower.Hash())
		write(1000, follower)
		shrinkTo(t, 2000, follower)
		require.Equal(t, 200, survivors(follower, 0, 200), policy)
	}
}

func TestLFUResistsScansAndAdaptsToRecency(t *testing.T) {
	const capacity, requests = 2000, 100_000
	missRatio := func(policy string, next func(random *rand.Rand, i int) int) float64 {
		s, random, misses := withPolicy(policy, ""), rand.New(rand.NewPCG(1, 2)), 0
		for i := range requests {
			key := strconv.AppendInt(nil, int64(next(random, i)), 10)
			if _, ok := s.Get(key); ok {
				s.RecordUse(key, false)
				continue
			}
			if misses++; s.Len() >= capacity {
				shrinkTo(t, capacity-capacity/50, s)
			}
			s.Set(key, nil, 0)
		}
		return float64(misses) / requests
	}
	scans := func(random *rand.Rand, i int) int { // half of the requests are for keys that never return
		if i%2 == 0 {
			return capacity + i
		}
		return random.IntN(capacity * 3 / 4)
	}
	recent := func(random *rand.Rand, i int) int { // a quarter are for new keys, and the others for recent ones
		if i%4 == 0 {
			return i / 4
		}
		return i/4 - random.IntN(capacity/2)
	}
	require.Less(t, missRatio("allkeys-lfu", scans), 0.54)
	require.Greater(t, missRatio("allkeys-lru", scans), 0.65)
	require.Less(t, missRatio("allkeys-lfu", recent), 0.33)
	require.Less(t, missRatio("allkeys-lru", recent), 0.28)
}
