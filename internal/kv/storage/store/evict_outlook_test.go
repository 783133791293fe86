package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
)

// evictUntilSpared evicts for as long as a partition beside another with the given outlook would.
func (c *testCache) evictUntilSpared(other eviction.Outlook) {
	s := c.stores[0]
	for !other.Precedes(s.Evictor.Outlook(c.now * 1000)) {
		victims := s.Evictor.ChooseVictims(InMemory, c.now*1000, s.Bytes()/25, noneLocked)
		require.NotEmpty(c.t, victims.Keys)
		for _, key := range victims.Keys {
			s.Evict(key)
		}
	}
}

func TestKeysWithLongTTLsStayWhileTheOutlookAnnouncesShortOnes(t *testing.T) {
	c, long := newTestCache(t, "volatile-ttl", ""), keyRange{0, 600, 2600}
	for key := range (keyRange{0, 0, 600}).each {
		c.stores[0].Set(key, nil, 3600_000)
	}
	c.write(long)
	c.evictUntilSpared(eviction.Outlook{TTL: 3600})
	require.EqualValues(t, 100, c.kept(long))
}

// The sample by which generations are merged can miss a small one.
func TestFirstKeysAfterAPauseDoNotCountAsOld(t *testing.T) {
	for first := 1000; first < 1020; first++ {
		c := newTestCache(t, "allkeys-lru", "")
		c.write(keyRange{0, 0, 600})
		c.wait(3600)
		c.write(keyRange{0, first, first + 1})
		c.wait(1)
		c.write(keyRange{0, 2000, 6000})
		s := c.stores[0]
		n, i, _ := s.lookup(numberedKey(first))
		require.False(t, s.Evictor.isIdle(s.index.segments[n].uses.get(i), byRecency))
	}
}

func TestHandGoesOnToTheKeysThatTheOutlookAnnounces(t *testing.T) {
	c, all := newTestCache(t, "allkeys-lru", ""), keyRange{0, 0, 3000}
	c.write(all)
	c.wait(3600)
	s, recent := c.stores[0], map[string]bool{}
	for tag := uint32(0); len(recent) < poolKeys; {
		seg := &s.index.segments[s.index.segmentOf(tag)]
		for _, e := range seg.slots {
			if e != 0 && len(recent) < poolKeys {
				recent[string(s.ownRecord(e).key())] = true
			}
		}
		tag = seg.tagAfter(tag)
	}
	require.Greater(t, s.Evictor.Outlook(0).MinIdle, int64(3000))
	for key := range recent {
		s.RecordUse([]byte(key), false)
	}
	victims := s.Evictor.ChooseVictims(InMemory, 0, 1000, noneLocked)
	require.NotEmpty(t, victims.Keys)
	for _, key := range victims.Keys {
		require.False(t, recent[string(key)])
	}
	c.read(all)
	require.NotEmpty(t, s.Evictor.ChooseVictims(InMemory, 0, 1000, noneLocked).Keys, "an outdated outlook must not prevent eviction")
}

func TestUnreadKeysPrecedePopularOnesOfAnotherPartition(t *testing.T) {
	outlook := func(databases string, read, idleSeconds int) eviction.Outlook {
		c := newTestCache(t, "allkeys-lfu", databases)
		c.write(keyRange{0, 0, 1000})
		c.read(keyRange{0, 0, read})
		c.wait(idleSeconds)
		return c.stores[0].Evictor.Outlook(0)
	}
	unread, mixed, popular, idle := outlook("", 0, 5), outlook("", 750, 5), outlook("", 1000, 5), outlook("", 1000, 121)
	require.True(t, unread.Precedes(popular))
	require.True(t, idle.Precedes(unread))
	for _, pair := range [][2]eviction.Outlook{{popular, unread}, {unread, unread}, {unread, idle}, {unread, mixed}, {mixed, popular}} {
		require.False(t, pair[0].Precedes(pair[1]), pair)
	}
	require.False(t, eviction.Outlook{MinIdle: 5}.Precedes(outlook("1=allkeys-lru", 1000, 5)), "recent keys with an LRU policy")
}
