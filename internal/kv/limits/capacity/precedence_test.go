package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
)

// newSharedCache returns the leaders of partitions 0 and 1, which follow each other, and are 2 MiB above the eviction threshold.
func newSharedCache(t *testing.T, outlooks ...eviction.Outlook) (a, b *Ledger) {
	nodes := []*Ledger{New("a", 100*mib), New("b", 100*mib)}
	for p := range uint32(2) {
		nodes[p].Update(leading(p, 50*mib), Garbage{})
		nodes[p].Update(follower(1-p, 50*mib), Garbage{})
		nodes[p].SetEviction(p, Eviction{Enabled: true, Bytes: 50 * mib, Outlook: outlooks[p]})
		nodes[p].Announce(0, func(b []byte) {
			r, ok := Decode(b)
			require.True(t, ok)
			nodes[1-p].Receive(0, r.Name, r)
		})
	}
	return nodes[0], nodes[1]
}

func idleFor(seconds int64) eviction.Outlook {
	return eviction.Outlook{MinIdle: seconds, MaxIdle: seconds + 1}
}

func TestPartitionWithClearlyBetterVictimsMakesAllTheRoom(t *testing.T) {
	for name, c := range map[string]struct {
		first, second eviction.Outlook
		isSpared      bool
	}{
		"much older":         {idleFor(60), idleFor(5), true},
		"a little older":     {idleFor(60), idleFor(50), false},
		"after a restart":    {idleFor(60), eviction.Outlook{MinIdle: 5}, false},
		"an earlier version": {idleFor(60), eviction.Outlook{}, false},
		"much shorter TTL":   {eviction.Outlook{TTL: 60}, eviction.Outlook{TTL: 600}, true},
		"different policies": {eviction.Outlook{TTL: 60}, idleFor(5), false},
	} {
		a, b := newSharedCache(t, c.first, c.second)
		want := []int64{mib, mib}
		if c.isSpared {
			want = []int64{2 * mib, 0}
		}
		require.Equal(t, want, []int64{a.Excess(0, 0, false), max(b.Excess(0, 1, c.isSpared), 0)}, name)
	}
}

func TestIdlePartitionIsNotEmptiedInOneStep(t *testing.T) {
	a, _ := newSharedCache(t, idleFor(60), idleFor(5))
	a.SetMemoryLimit(40 * mib)
	require.InDelta(t, 50*mib/stepShare, a.Excess(0, 0, false), 1)
}

func TestNoPartitionIsSparedForALeaderThatDoesNotEvict(t *testing.T) {
	_, b := newSharedCache(t, idleFor(60), idleFor(5))
	for range maxStalledTicks {
		require.Negative(t, b.Excess(0, 1, true))
		b.Tick(0)
	}
	require.EqualValues(t, mib, b.Excess(0, 1, true))
}
