package store

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

const cacheKeys = 8000

// testCache is a leader and a follower that hold up to cacheKeys keys.
type testCache struct {
	t      *testing.T
	stores []*Store // the leader is the first
	now    int64
}

// keyRange is a range of numbered keys in a database.
type keyRange struct{ database, from, to int }

func (r keyRange) each(yield func([]byte) bool) {
	var prefix []byte
	if r.database != 0 {
		prefix = ring.Anchor(r.database)
	}
	for i := r.from; i < r.to && yield(append(bytes.Clone(prefix), numberedKey(i)...)); i++ {
	}
}

func newTestCache(t *testing.T, policy, databases string) *testCache {
	c := &testCache{t: t, stores: []*Store{New(1), New(1)}}
	c.setPolicy(policy, databases)
	return c
}

func (c *testCache) setPolicy(policy, databases string) {
	for _, s := range c.stores {
		s.SetEvictionPolicies(eviction.Settings{Policy: policy, Databases: databases}.Policies())
		s.Evictor.AgeUses(c.now, false)
	}
}

func (c *testCache) write(r keyRange) {
	for key := range r.each {
		if c.stores[0].Len() >= cacheKeys {
			shrinkTo(c.t, cacheKeys-cacheKeys/50, c.stores[0], c.stores[1:]...)
		}
		for _, s := range c.stores {
			s.RecordUse(key, true)
			s.Set(key, nil, (c.now+1e6)*1000)
		}
	}
}

func (c *testCache) read(r keyRange) {
	for key := range r.each {
		c.stores[0].RecordUse(key, false)
	}
}

func (c *testCache) wait(seconds int) {
	hints, _ := c.stores[0].Evictor.TakeRaisedUses(0, cacheKeys)
	for _, s := range c.stores[1:] {
		s.Evictor.RaiseUses(hints)
	}
	for range seconds {
		c.now++
		for _, s := range c.stores {
			for s.Evictor.AgeUses(c.now, false) {
			}
		}
	}
}

// kept returns the percentage of the keys that exist.
func (c *testCache) kept(r keyRange) float64 {
	n := 0
	for key := range r.each {
		if _, ok := c.stores[0].Get(key); ok {
			n++
		}
	}
	return 100 * float64(n) / float64(r.to-r.from)
}

func (c *testCache) failOver() { c.stores = c.stores[1:] }

func (c *testCache) restart() {
	for _, s := range c.stores {
		var file bytes.Buffer
		policies, snapshot := s.Evictor.Policies(), s.Snapshot()
		_, err := snapshot.WriteTo(&file)
		require.NoError(c.t, err)
		snapshot.Release()
		require.NoError(c.t, s.Restore(&file))
		s.SetEvictionPolicies(policies)
	}
}

func TestIdleKeysAreEvictedBeforeNewOnes(t *testing.T) {
	old, recent := keyRange{0, 0, 6000}, keyRange{0, 100_000, 105_000}
	use := func(c *testCache, r keyRange, reads, idleSeconds int) {
		c.write(r)
		for range reads {
			c.read(r)
		}
		c.wait(idleSeconds)
	}
	histories := map[string]func(c *testCache, policy string){
		"never read":       func(c *testCache, _ string) { use(c, old, 0, 121) },
		"read once":        func(c *testCache, _ string) { use(c, old, 1, 121) },
		"once popular":     func(c *testCache, _ string) { use(c, old, 5, 500) },
		"another database": func(c *testCache, _ string) { use(c, keyRange{1, 0, 6000}, 1, 121) },
		"full before":      func(c *testCache, _ string) { use(c, keyRange{0, 0, 2 * cacheKeys}, 1, 121) },
		"new leader":       func(c *testCache, _ string) { use(c, old, 1, 121); c.failOver() },
		"restart":          func(c *testCache, _ string) { use(c, old, 1, 121); c.restart() },
	}
	for _, before := range []string{"noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random"} {
		histories["after "+before] = func(c *testCache, policy string) {
			c.setPolicy(before, "")
			use(c, old, 1, 121)
			c.setPolicy(policy, "")
		}
	}
	for _, policy := range eviction.Names() {
		if policy == "noeviction" || strings.HasSuffix(policy, "random") {
			continue
		}
		for name, history := range histories {
			t.Run(policy+"/"+name, func(t *testing.T) {
				t.Parallel()
				c := newTestCache(t, policy, "")
				history(c, policy)
				c.write(recent)
				require.Greater(t, c.kept(recent), 99.9)
			})
		}
	}
}

func TestKeysInUseOutlastNewerIdleOnes(t *testing.T) {
	for _, policy := range []string{"allkeys-lru", "allkeys-lfu"} {
		for name, event := range map[string]func(*testCache){
			"same leader":  func(*testCache) {},
			"new leader":   (*testCache).failOver,
			"an exemption": func(c *testCache) { c.setPolicy(policy, "1=noeviction") },
			"to LRU":       func(c *testCache) { c.setPolicy("volatile-lru", "1=allkeys-lfu") },
			"to LFU":       func(c *testCache) { c.setPolicy("volatile-lfu", "1=allkeys-lru") },
		} {
			t.Run(policy+"/"+name, func(t *testing.T) {
				c, inUse := newTestCache(t, policy, ""), keyRange{0, 0, 1000}
				c.write(keyRange{0, 0, 7000})
				c.read(keyRange{0, 0, 7000})
				for range 130 {
					c.read(inUse)
					c.wait(1)
				}
				event(c)
				c.write(keyRange{0, 7000, 11_000})
				require.EqualValues(t, 100, c.kept(inUse))
			})
		}
	}
}

func TestDatabasesWithDifferentPoliciesLoseIdleKeysFirst(t *testing.T) {
	for idle := range 2 {
		c, recent := newTestCache(t, "allkeys-lru", "1=allkeys-lfu"), keyRange{1 - idle, 0, 5000}
		c.write(keyRange{idle, 0, 6000})
		c.read(keyRange{idle, 0, 6000})
		c.wait(121)
		c.write(recent)
		require.Greater(t, c.kept(recent), 99.9, "database %d is idle", idle)
	}
}

// The keys are read in the reverse order of their writes, over many more seconds than there are stamps.
func TestOrderOfReadsIsKeptAtAnyPace(t *testing.T) {
	for _, pause := range []int{1, 600} {
		c := newTestCache(t, "allkeys-lru", "")
		c.write(keyRange{0, 0, cacheKeys})
		for to := cacheKeys; to > 0; to -= 20 {
			c.wait(pause)
			c.read(keyRange{0, to - 20, to})
		}
		outlook := c.stores[0].Evictor.Outlook(0)
		require.InEpsilon(t, 375*pause, outlook.MinIdle, 0.2)
		require.InEpsilon(t, 375*pause, outlook.MaxIdle, 0.2)
		c.write(keyRange{0, cacheKeys, cacheKeys * 3 / 2})
		require.EqualValues(t, 100, c.kept(keyRange{0, 0, cacheKeys / 4}))
		require.Zero(t, c.kept(keyRange{0, cacheKeys * 3 / 4, cacheKeys}))
	}
}

func TestOrderOfReadsSurvivesASplitAndAMerge(t *testing.T) {
	c, inUse := newTestCache(t, "allkeys-lru", ""), keyRange{0, 0, 1000}
	c.write(keyRange{0, 0, cacheKeys})
	c.read(inUse)
	c.stores = c.stores[:1]
	lower, upper := ring.AllSlots.Halves()
	copyChild(t, c.stores[0], c.stores[0].Split(lower, upper, 1), 4096, func() {})
	require.NoError(t, c.stores[0].Absorb())
	c.write(keyRange{0, cacheKeys, cacheKeys * 3 / 2})
	require.EqualValues(t, 100, c.kept(inUse))
}

func TestVolatilePolicyBesideAnotherKeepsKeysWithoutTTL(t *testing.T) {
	for _, policy := range []string{"volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"} {
		c, permanent := newTestCache(t, policy, "1=allkeys-lru"), keyRange{0, 0, 6000}
		c.failOver()
		for key := range permanent.each {
			c.stores[0].Set(key, nil, 0)
		}
		c.wait(121)
		c.write(keyRange{0, 6000, 12_000})
		require.EqualValues(t, 100, c.kept(permanent), policy)
	}
}

func TestSearchForIdleKeysLowersNoCount(t *testing.T) {
	s := withPolicy("allkeys-lfu", "")
	for i := range 3000 {
		if s.Set(numberedKey(i), nil, 0); i < 100 {
			s.RecordUse(numberedKey(i), false)
		}
		shrinkTo(t, 200, s)
	}
	require.Equal(t, 100, survivors(s, 0, 100))
}

func TestReplayedKeysDoNotCountAsRecent(t *testing.T) {
	s := withPolicy("allkeys-lru", "")
	s.Evictor.AgeUses(1, true)
	s.Set([]byte("k"), nil, 0)
	s.Evictor.AgeUses(2, false)
	s.Evictor.AgeUses(12, false)
	require.Equal(t, eviction.Outlook{MinIdle: 10}, s.Evictor.Outlook(0))
}

func TestAgingEndsInAnIdleStore(t *testing.T) {
	c := newTestCache(t, "allkeys-lru", "1=allkeys-lfu")
	s := c.stores[0]
	for i := range 2 * sweepSlots { // a sweep takes several calls
		s.Set(numberedKey(i), nil, 0)
	}
	c.wait(600)
	for second := range int64(600) {
		require.False(t, s.Evictor.AgeUses(c.now+second, false))
	}
}

// BenchmarkCache measures reads of a full cache, and writes with their evictions.
func BenchmarkCache(b *testing.B) {
	const keys = 500_000
	for _, policy := range []string{"allkeys-lru", "allkeys-lfu"} {
		s, random, next := withPolicy(policy, ""), rand.New(rand.NewPCG(1, 2)), 0
		key, value, calls := make([]byte, 0, 16), make([]byte, 64), int64(0)
		use := func(i int, modifies bool) {
			if calls++; calls%(keys/20) == 0 {
				s.Evictor.AgeUses(calls/keys, false)
			}
			key = benchKey(key, i)
			s.RecordUse(key, modifies)
		}
		set := func() {
			use(next, true)
			s.Set(key, value, 0)
			if next++; s.Len() > keys {
				for _, victim := range s.Evictor.ChooseVictims(InMemory, 0, 1<<20, noneLocked).Keys {
					s.Evict(victim)
				}
			}
		}
		for range keys {
			set()
		}
		b.Run(policy+"/get", func(b *testing.B) {
			for b.Loop() {
				use(random.IntN(keys), false)
				s.Get(key)
			}
		})
		b.Run(policy+"/set", func(b *testing.B) {
			for b.Loop() {
				set()
			}
		})
	}
}
