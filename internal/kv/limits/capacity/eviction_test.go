package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// newCache returns the ledger of a leader with 100 MiB of memory.
func newCache(r Replica, evictable int64) *Ledger {
	l := New("a", 100*mib)
	l.Update(r, Garbage{})
	l.SetEviction(0, Eviction{Enabled: true, Bytes: evictable})
	return l
}

func TestPolicyIsReportedWithNothingToEvict(t *testing.T) {
	l := newCache(leading(0, 100*mib), 0)
	require.True(t, l.HasEvictionPolicy())
	l.SetEviction(0, Eviction{})
	require.False(t, l.HasEvictionPolicy())
}

func TestLeaderEvictsForTheHoldOfAFollower(t *testing.T) {
	l, peer := newCache(leading(0, 90*mib), 80*mib), newCache(follower(0, 90*mib), 80*mib)
	excess := func(now int64) int64 {
		peer.Announce(now, func(b []byte) {
			r, ok := Decode(b)
			require.True(t, ok)
			l.Receive(now, "b", r)
		})
		return l.Excess(now, 0, false)
	}
	release := peer.Hold(20 * mib)
	require.False(t, peer.HoldsAreFree())
	require.EqualValues(t, 12*mib, excess(0))
	peer.Update(follower(0, 78*mib), Garbage{Bytes: 12 * mib, Compactable: true})
	require.False(t, peer.HoldsAreFree(), "the evicted keys still take memory")
	peer.Update(follower(0, 78*mib), Garbage{Bytes: mib})
	require.True(t, peer.HoldsAreFree())
	release()
	require.LessOrEqual(t, excess(second), int64(0))
}

func TestWriteThatCannotFitEvictsNothingWhileKeysExpire(t *testing.T) {
	expiring := leading(0, 97*mib)
	expiring.Due = 1
	for _, d := range []Demand{{Growth: 95 * mib}, {Growth: 50 * mib, Payload: 45 * mib, Net: 45 * mib}} {
		l := newCache(expiring, 90*mib)
		require.Equal(t, Wait, l.Admit(0, d, Urgency{Since: 2}).Outcome)
		require.LessOrEqual(t, l.Excess(0, 0, true), int64(0))
		require.Equal(t, Refuse, l.Admit(0, d, Urgency{Since: 1}).Outcome)
	}
}

func TestSlowEvictionIsNotReportedAsLackOfMemory(t *testing.T) {
	write, overdue := Demand{Growth: 1}, Urgency{Overdue: true}
	for evictable, want := range map[int64]bool{90 * mib: true, 0: false} {
		v := newCache(leading(0, 100*mib), evictable).Admit(0, write, overdue)
		require.Equal(t, Refuse, v.Outcome)
		require.Equal(t, want, v.MakingRoom)
	}
}

func TestGarbageOfFullCache(t *testing.T) {
	for limit, want := range map[int64]int64{
		64 << 20:  64 << 20 / minGarbageShare,
		192 << 20: 192 << 20 / minGarbageShare,
		400 << 20: 48 << 20,
		6 << 30:   1 << 30,
	} {
		h := heap{Usage: Usage{Limit: limit, Live: limit, Evictable: limit}}
		require.Equal(t, want, h.allowance(), "limit of %d MiB", limit>>20)
	}
}

// In a pod of any size, a full cache with all its garbage leaves the collector room below Go's memory limit.
func TestFullCacheFitsItsContainer(t *testing.T) {
	const overhead = 20 * mib // the runtime's structures, the log's cache, and allocations between two collections
	for _, c := range []struct{ pod, heap, kept int64 }{
		{128 * mib, 98 * mib, 64 * mib},
		{256 * mib, 226 * mib, 175 * mib},
		{512 * mib, 460 * mib, 376 * mib},
		{8192 * mib, 7372 * mib, 6021 * mib},
	} {
		limit := c.pod / 4 * 3
		l, peer := New("a", 0), New("b", limit)
		peer.SetHeapLimit(c.heap)
		fill := func(bytes int64) {
			l.Update(leading(0, bytes), Garbage{})
			peer.Update(follower(0, bytes), Garbage{})
			for _, each := range []*Ledger{l, peer} {
				each.SetEviction(0, Eviction{Enabled: true, Bytes: bytes})
			}
		}
		fill(limit)
		peer.Announce(0, func(b []byte) {
			r, ok := Decode(b)
			require.True(t, ok)
			l.Receive(0, "b", r)
		})
		kept := limit - l.Excess(0, 0, false)
		require.InDelta(t, c.kept, kept, float64(mib), "pod of %d MiB", c.pod/mib)
		fill(kept)
		require.GreaterOrEqual(t, peer.heap.allowance(), kept/10, "pod of %d MiB", c.pod/mib)
		require.LessOrEqual(t, kept+peer.heap.allowance()+overhead, c.heap/100*97, "pod of %d MiB", c.pod/mib)
		fill(kept + mib)
		l.Tick(0)
		require.InDelta(t, mib, l.Excess(0, 0, false), float64(mib/2), "eviction starts as soon as the margin is reached")
	}
}

func TestCacheMarginYieldsToOtherData(t *testing.T) {
	l := newCache(leading(0, 94*mib), 4*mib)
	l.SetHeapLimit(100 * mib)
	require.LessOrEqual(t, l.Excess(0, 0, false), int64(0), "the cache keeps half of the 8 MiB that other data leaves")
	require.Equal(t, Admit, l.Admit(0, Demand{Growth: 5 * mib}, Urgency{}).Outcome)
}

func TestLoweredLimitNeedsNoCacheMargin(t *testing.T) {
	l := newCache(leading(0, 50*mib), 50*mib)
	l.SetHeapLimit(100 * mib)
	l.SetMemoryLimit(60 * mib)
	require.LessOrEqual(t, l.Excess(0, 0, false), int64(0))
	require.Zero(t, l.self.CacheMargin)
}

// The other leaders learn of a lowered limit only at their next tick. Meanwhile, one queued write must not empty its partition.
func TestQueuedWriteWaitsForOtherLeadersAfterLoweredLimit(t *testing.T) {
	l := newCache(leading(0, 20*mib), 20*mib)
	l.Update(leading(1, 60*mib), Garbage{})
	l.SetEviction(1, Eviction{Enabled: true, Bytes: 60 * mib})
	l.SetMemoryLimit(50 * mib)
	evicted := l.Excess(0, 0, true)
	require.InDelta(t, 8*mib, evicted, float64(mib))
	l.Update(leading(0, 20*mib-evicted), Garbage{})
	l.SetEviction(0, Eviction{Enabled: true, Bytes: 20*mib - evicted, Turnover: evicted})
	for range maxStalledTicks {
		require.LessOrEqual(t, l.Excess(0, 0, true), int64(0))
		l.Tick(0)
	}
	require.EqualValues(t, 50*mib/100, l.Excess(0, 0, true), "the other leader is unable to evict")
}
