package capacity

// A cache is always full and turns over constantly, so it needs room for garbage beside its data. Both must stay well below Go's
// memory limit, at which the garbage collector runs continuously. In a small container, the memory above the data limit is not
// enough for that, so the node reports a margin below its limit, which eviction keeps free. The margin never refuses a write.
const (
	// Garbage may take 1/evictionGarbageShare of the evictable data. The margin leaves it 1/minCacheGarbageShare of the cache's space.
	evictionGarbageShare = 6
	minCacheGarbageShare = 10
	// The Go runtime keeps 1/runtimeShare of its limit unused. Its own structures, the log's cache, the writes in flight and the
	// allocations between two collections need processBytes.
	runtimeShare = 32
	processBytes = 24 << 20
	// Without a limit for the heap, garbage stays within what a container would allow: 1/heapSlackShare of the data limit, less
	// heapSlackBytes.
	heapSlackShare = 5
	heapSlackBytes = 32 << 20
)

// SetHeapLimit tells the ledger how much memory the Go runtime may use; 0 means no limit.
func (l *Ledger) SetHeapLimit(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heap.runtimeLimit = bytes
	l.self.CacheMargin, l.stale = l.heap.cacheMargin(), true
}

// cacheSpace returns the memory that a cache has for data and garbage together. runtimeLimit must be set.
func (h *heap) cacheSpace() int64 {
	return max(h.runtimeLimit-h.runtimeLimit/runtimeShare-processBytes, 0)
}

// cacheMargin returns how much earlier than usual the node must start to evict.
func (h *heap) cacheMargin() int64 {
	if h.runtimeLimit == 0 {
		return 0
	}
	space := h.cacheSpace()
	return max(h.Limit/100*evictAbove-(space-space/minCacheGarbageShare), 0)
}

// cacheGarbage returns the garbage allowance of a node with evictable data, given the free memory below its limit.
func (h *heap) cacheGarbage(free int64) int64 {
	share := min(h.Evictable, h.Limit) / evictionGarbageShare
	if h.runtimeLimit == 0 {
		return max(free, min(share, h.Limit/heapSlackShare-heapSlackBytes))
	}
	return min(max(free, share), h.cacheSpace()-h.Live-h.held)
}
