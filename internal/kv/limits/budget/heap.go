package budget

import "runtime/metrics"

// The budget counts only the garbage of large blocks, and leaves the rest to Go's collector. But Go makes a large allocation on top of
// that garbage and collects afterwards. If the pod has no room for both, the budget therefore collects first.

// spareBytes is the part of a pod that the heap must leave free, for the executable and for small allocations during a collection.
const spareBytes = 40 << 20

// ProcessBytes is the part of a pod that a node needs besides its data and its budget: for the executable, the Go runtime and the log.
const ProcessBytes = 48 << 20

// SetHeapLimit tells the budget how much memory the Go runtime may use; 0 means that the node is not in a pod. Call it again after
// SetMemoryLimit.
func (b *Budget) SetHeapLimit(bytes int64) {
	spare := int64(Unlimited)
	if bytes > 0 {
		pod := max(bytes/9*10, b.limit.Load()/3*4) // the user may have lowered either limit
		bytes = max(bytes, pod-spareBytes)
		spare = pod - b.limit.Load() - ProcessBytes
	}
	b.maxHeap.Store(bytes)
	b.spare.Store(spare)
}

// mustCollectBefore reports whether allocating n bytes now would risk an OOM kill.
func (b *Budget) mustCollectBefore(n int64) bool {
	maxHeap := b.maxHeap.Load()
	return n >= largeBytes && maxHeap > 0 && b.heapInUse()+n > maxHeap
}

// heapInUse returns the memory of the Go runtime, including garbage but not free pages.
func heapInUse() int64 {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64() - s[2].Value.Uint64())
}
