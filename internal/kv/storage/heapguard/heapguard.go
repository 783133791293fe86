// Package heapguard keeps large allocations from killing a pod that is full of garbage.
//
// Go makes a large allocation at once, and collects afterwards. A client's reservation in the memory budget collects first if necessary,
// but a replica has no reservation for what it receives and applies. It calls Before instead, which affects no result.
package heapguard

import (
	"math"
	"runtime"
	"runtime/metrics"
)

const (
	// minBytes is the size from which an allocation is checked.
	minBytes = 2 << 20
	// spareBytes is the part of a large pod that the heap must leave free.
	spareBytes = 40 << 20
)

// Before collects garbage if allocating n bytes would otherwise bring the process close to the memory of its pod.
func Before(n int) {
	if n >= minBytes {
		check(int64(n))
	}
}

func check(n int64) {
	s := []metrics.Sample{
		{Name: "/gc/gomemlimit:bytes"},
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(s)
	inUse := s[1].Value.Uint64() - s[2].Value.Uint64() - s[3].Value.Uint64()
	if mustCollect(int64(s[0].Value.Uint64()), int64(inUse), n) {
		runtime.GC()
	}
}

// mustCollect takes Go's memory limit for nine tenths of the pod, as a node sets it. A heap beyond that size shows that the user has
// lowered the limit, and that the pod is larger.
func mustCollect(limit, inUse, n int64) bool {
	if limit > math.MaxInt64/2 {
		return false
	}
	pod := limit / 9 * 10
	return inUse <= pod && inUse+n > max(limit+limit/32, pod-spareBytes)
}
