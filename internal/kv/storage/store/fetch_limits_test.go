package store

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// limitedReads returns reads that share 100 bytes.
func limitedReads(count int) []*Loads {
	t, reads := &tier{Volume: &Volume{fetches: newFetchLimits(100)}}, make([]*Loads, count)
	for i := range reads {
		reads[i] = &Loads{tier: t}
	}
	return reads
}

// reserve starts to raise a read's reservation to that many bytes. The result reports whether it has succeeded.
func reserve(l *Loads, bytes int64) (isGranted func() bool) {
	var done atomic.Bool
	l.bytes = bytes
	go func() {
		l.Reserve()
		done.Store(true)
	}()
	return func() bool {
		synctest.Wait()
		return done.Load()
	}
}

func TestReadsKeepTheirMemoryBetweenFetchesAndOneOverdraws(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := limitedReads(4)
		require.True(t, reserve(r[0], 50)())
		require.True(t, reserve(r[1], 30)())
		require.True(t, reserve(r[1], 40)())
		third := reserve(r[2], 40)
		require.False(t, third())

		require.True(t, reserve(r[0], 1000)())
		require.True(t, third(), "the read that overdraws leaves the shared memory to the others")
		second := reserve(r[1], 60)
		require.False(t, second())
		fourth := reserve(r[3], 30)
		require.False(t, fourth())

		r[0].Release()
		require.True(t, second())
		require.True(t, fourth())
	})
}

func TestReadThatIsDroppedLosesItsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := limitedReads(2)
		require.True(t, reserve(r[0], 1000)())
		r[0].HandOver()
		second := reserve(r[1], 1000)
		require.False(t, second())
		time.Sleep(maxHandOver)
		require.True(t, second())

		r[0].Release()
		first := reserve(r[0], 1000)
		require.False(t, first(), "a second release must not end the overdraft of another read")
		r[1].Release()
		require.True(t, first())
	})
}

func TestReadsBeyondTheFetchersWaitInOrderWithoutAGoroutine(t *testing.T) {
	var started []func()
	var order []int
	start := func(f func()) { started = append(started, f) }
	reads := limitedReads(maxFetchers + 3)
	reads[maxFetchers+2].Reserve()
	for i, l := range reads {
		l.Schedule(start, func() { order = append(order, i) })
	}
	require.Len(t, started, maxFetchers+1, "a read that holds memory does not wait for a turn")
	started[0]()
	require.Equal(t, []int{0, maxFetchers, maxFetchers + 1}, order)
	reads[0].Schedule(start, func() {})
	require.Len(t, started, maxFetchers+2)
}
