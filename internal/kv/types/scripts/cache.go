package scripts

import "sync"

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

func (m *generationalCache[V]) get(key []byte) (v V, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e, ok := m.young[string(key)]
	if ok {
		return e.value, true
	}
	if e, ok = m.old[string(key)]; ok {
		m.add(string(key), e.value, e.bytes)
	}
	return e.value, ok
}

// put adds a value of the given size.
func (m *generationalCache[V]) put(key []byte, v V, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, exists := m.young[string(key)]; !exists {
		m.add(string(key), v, bytes)
	}
}

func (m *generationalCache[V]) add(key string, v V, bytes int) {
	const each = 200 // per-entry overhead in bytes
	if m.bytes += bytes + each; m.bytes > m.limit || m.young == nil {
		m.young, m.old, m.bytes = map[string]sized[V]{}, m.young, bytes+each
	}
	m.young[key] = sized[V]{v, bytes}
}

func (m *generationalCache[V]) clear() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.young, m.old, m.bytes = nil, nil, 0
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

func (t *SourceCache) find(digest []byte) []byte {
	if t == nil {
		return nil
	}
	text, _ := t.cache.get(digest)
	return text
}

// put caches a script and reports whether it was already cached.
func (t *SourceCache) put(digest, text []byte) (cached bool) {
	if t == nil {
		return false
	}
	if _, cached = t.cache.get(digest); !cached {
		t.cache.put(digest, append([]byte(nil), text...), len(text))
	}
	return cached
}

// Add caches a script sent with SCRIPT LOAD.
func (t *SourceCache) Add(text []byte) { t.put(Digest(text), text) }

// Clear empties the cache, for SCRIPT FLUSH.
func (t *SourceCache) Clear() { t.cache.clear() }

// MaskCached returns a copy of the SCRIPT EXISTS arguments, to be sent to a partition, in which cached digests are
// empty.
func (t *SourceCache) MaskCached(args [][]byte) [][]byte {
	out := append([][]byte(nil), args...)
	for i, digest := range args[2:] {
		if t.find(lower(digest)) != nil {
			out[2+i] = nil
		}
	}
	return out
}

// Count returns the number and total size of the cached scripts.
func (t *SourceCache) Count() (scripts, bytes int) {
	t.cache.mu.Lock()
	defer t.cache.mu.Unlock()
	for _, e := range t.cache.young {
		scripts, bytes = scripts+1, bytes+e.bytes
	}
	for digest, e := range t.cache.old {
		if _, again := t.cache.young[digest]; !again {
			scripts, bytes = scripts+1, bytes+e.bytes
		}
	}
	return scripts, bytes
}
