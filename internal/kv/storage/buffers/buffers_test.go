package buffers

import (
	"runtime"
	"runtime/debug"
	"testing"
	"unsafe"
	"weak"

	"github.com/stretchr/testify/require"
)

// withoutGC starts a test without spare buffers, and keeps those that it adds.
func withoutGC(t *testing.T) {
	percent := debug.SetGCPercent(-1)
	t.Cleanup(func() { debug.SetGCPercent(percent) })
	runtime.GC()
}

func TestEachClassHasOneSizeAndWastesLittle(t *testing.T) {
	sizes := map[*class]int{}
	for n := 1<<minBits + 1; n <= 1<<maxBits; n++ {
		c, size := classOf(n)
		if sizes[c] == 0 {
			sizes[c] = size
		}
		if size != sizes[c] || size < n || size > n+n>>stepBits {
			require.Fail(t, "wrong size", "%d for %d bytes, in a class of %d", size, n, sizes[c])
		}
	}
	require.Len(t, sizes, len(classes))
}

func TestBufferIsReusedOnce(t *testing.T) {
	withoutGC(t)
	first := Get(1 << 16)
	Put(first)
	second := Get(1<<16 - 1)
	require.Same(t, unsafe.SliceData(first), unsafe.SliceData(second))
	require.Equal(t, 1<<16-1, cap(second))
	require.NotSame(t, unsafe.SliceData(first), unsafe.SliceData(Get(1<<16)))
}

func TestBufferSmallerThanItsClassIsNotReused(t *testing.T) {
	withoutGC(t)
	short := make([]byte, 1<<16-1)
	Put(short)
	require.NotSame(t, unsafe.SliceData(short), unsafe.SliceData(Get(1<<16)))
}

func TestOnlyReturnedLoansAreReused(t *testing.T) {
	withoutGC(t)
	var l Loan
	kept := l.Get(50_000)
	l.Forget()
	returned := l.Get(50_000)
	l.Return()
	l.Return()
	require.Same(t, unsafe.SliceData(returned), unsafe.SliceData(Get(50_000)))
	other := unsafe.SliceData(Get(50_000))
	require.NotSame(t, unsafe.SliceData(kept), other)
	require.NotSame(t, unsafe.SliceData(returned), other)
}

func TestOneCollectionFreesSpareAndLentBuffers(t *testing.T) {
	var l Loan
	lent := weak.Make(unsafe.SliceData(l.Get(1 << 20)))
	buf := Get(1 << 20)
	spare := weak.Make(unsafe.SliceData(buf))
	Put(buf)
	runtime.GC()
	require.Nil(t, lent.Value())
	require.Nil(t, spare.Value())
	l.Return()
	require.Equal(t, 1<<20, cap(Get(1<<20)))
}
