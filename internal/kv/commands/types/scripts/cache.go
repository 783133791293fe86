package scripts

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// generationCeiling, unless it is 0, lowers the limits of all caches in the process.
var generationCeiling atomic.Int64

// ScaleCaches sizes the caches of sources and compiled programs for a node with the given memory limit; 0 means no limit. They are not
// part of the data or the budget. Two generations of sources, of programs and of the programs' keys take about 5% of the limit.
func ScaleCaches(memoryLimit int64) {
	if memoryLimit > 0 {
		memoryLimit = max(memoryLimit/128, 1<<20)
	}
	generationCeiling.Store(memoryLimit)
}

// generationalCache approximates an LRU cache with two generations. When the young generation is full it replaces the
// old one. A hit in the old generation copies the entry to the young one.
type generationalCache[V any] struct {
	mu         sync.Mutex
	young, old map[string]sized[V]
	bytes      int // size of young
	limit      int // maximum size of young
}

type sized[V any] struct {
	value V
	bytes int
}

func (c *generationalCache[V]) get(key []byte) (v V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.young[string(key)]
	if ok {
		return e.value, true
	}
	if e, ok = c.old[string(key)]; ok {
		c.add(string(key), e.value, e.bytes)
	}
	return e.value, ok
}

// put adds a value of the given size.
func (c *generationalCache[V]) put(key []byte, v V, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, exists := c.young[string(key)]; !exists {
		c.add(string(key), v, bytes)
	}
}

func (c *generationalCache[V]) add(key string, v V, bytes int) {
	const each = 200 // per-entry overhead in bytes
	limit := min(c.limit, cmp.Or(int(generationCeiling.Load()), c.limit))
	if c.bytes += bytes + each; c.bytes > limit || c.young == nil {
		c.young, c.old, c.bytes = map[string]sized[V]{}, c.young, bytes+each
	}
	c.young[key] = sized[V]{v, bytes}
}

func (c *generationalCache[V]) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.young, c.old, c.bytes = nil, nil, 0
}

// sourceCacheBytes is the size of each of a SourceCache's two generations.
const sourceCacheBytes = 8 << 20

// SourceCache holds the scripts that a server has received, by digest, so that a client can follow EVAL with EVALSHA on
// the same server. It is safe for concurrent use. Lookups in a nil cache always miss.
type SourceCache struct{ cache generationalCache[[]byte] }

// NewSourceCache returns an empty cache.
func NewSourceCache() *SourceCache {
	return &SourceCache{generationalCache[[]byte]{limit: sourceCacheBytes}}
}

func (c *SourceCache) find(digest []byte) []byte {
	if c == nil {
		return nil
	}
	text, _ := c.cache.get(digest)
	return text
}

// put caches a script and reports whether it was already cached.
func (c *SourceCache) put(digest, text []byte) (cached bool) {
	if c == nil {
		return false
	}
	if _, cached = c.cache.get(digest); !cached {
		c.cache.put(digest, append([]byte(nil), text...), len(text))
	}
	return cached
}

// Add caches a script sent with SCRIPT LOAD.
func (c *SourceCache) Add(text []byte) { c.put(Digest(text), text) }

// Clear empties the cache, for SCRIPT FLUSH.
func (c *SourceCache) Clear() { c.cache.clear() }

// MaskCached returns a copy of the SCRIPT EXISTS arguments, to be sent to a partition, in which cached digests are
// empty.
func (c *SourceCache) MaskCached(args [][]byte) [][]byte {
	out := append([][]byte(nil), args...)
	for i, digest := range args[2:] {
		if c.find(lower(digest)) != nil {
			out[2+i] = nil
		}
	}
	return out
}

// Count returns the number and total size of the cached scripts.
func (c *SourceCache) Count() (scripts, bytes int) {
	c.cache.mu.Lock()
	defer c.cache.mu.Unlock()
	for _, e := range c.cache.young {
		scripts, bytes = scripts+1, bytes+e.bytes
	}
	for digest, e := range c.cache.old {
		if _, again := c.cache.young[digest]; !again {
			scripts, bytes = scripts+1, bytes+e.bytes
		}
	}
	return scripts, bytes
}
