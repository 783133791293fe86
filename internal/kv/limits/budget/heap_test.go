package budget

import (
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLargeReservationCollectsIfThePodIsNearlyFull(t *testing.T) {
	for _, c := range []struct {
		name                          string
		dataLimit, heapLimit, heap, n int64 // MiB
		collections                   int
	}{
		{"small pod", 288, 345, 327, 30, 1},
		{"small pod with room", 288, 345, 300, 30, 0},
		{"small reservation", 288, 345, 345, 1, 0},
		{"large pod above Go's limit", 6144, 7372, 7400, 30, 0},
		{"large pod", 6144, 7372, 8140, 30, 1},
		{"low GOMEMLIMIT", 6144, 1024, 4000, 30, 0},
		{"low data limit", 288, 7372, 4000, 30, 0},
		{"no pod", 288, 0, 4000, 30, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			b, collections := New(uint64(c.dataLimit*mib), func() uint64 { return 0 }), 0
			b.collect, b.heapInUse = func() { collections++ }, func() int64 { return c.heap * mib }
			b.SetHeapLimit(c.heapLimit * mib)
			accountWith(t, b, c.n*mib)
			require.Equal(t, c.collections, collections)
		})
	}
}

func TestWaiterIsGrantedAfterACollectionIfThePodIsNearlyFull(t *testing.T) {
	var data atomic.Uint64
	data.Store(288 * mib)
	b, collect := New(288*mib, data.Load), make(chan struct{})
	b.collect, b.heapInUse = func() { <-collect }, func() int64 { return 340 * mib }
	b.SetHeapLimit(345 * mib)
	var other Account
	other.Init(b, Requests)
	other.Force(b.Capacity())
	done := waitFor(accountWith(t, b, 0), 30*mib)

	data.Store(200 * mib)
	b.RetryWaiters()
	require.Zero(t, b.Waiting())
	require.Empty(t, done, "the collection has not ended")
	collect <- struct{}{}
	require.NoError(t, <-done, "a heap that stays full does not starve the waiter")
}

func TestHeapInUseCountsBlocksUntilTheyAreCollected(t *testing.T) {
	block := make([]byte, 64*mib)
	with := heapInUse()
	runtime.KeepAlive(block)
	runtime.GC()
	require.InDelta(t, 64*mib, with-heapInUse(), 8*mib)
}
