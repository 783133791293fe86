package scripts

import "sync"

// generationalCache approximates an LRU cache with two generations. When the young generation is full it replaces the
// old one. A hit in the old generation copies the entry to the young one.
type recent[V any] struct {
	mu         sync.Mutex
	young, old map[string]sized[V]
	bytes      int // size of young
	limit      int // maximum size of young
}

type sized[V any] struct {
	value V
	bytes int
}

func (m *recent[V]) get(key []byte) (v V, ok bool) {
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
func (m *recent[V]) put(key []byte, v V, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, there := m.young[string(key)]; !there {
		m.add(string(key), v, bytes)
	}
}

func (m *recent[V]) add(key string, v V, bytes int) {
	const each = 200 // per-entry overhead in bytes
	if m.bytes += bytes + each; m.bytes > m.limit || m.young == nil {
		m.young, m.old, m.bytes = map[string]sized[V]{}, m.young, bytes+each
	}
	m.young[key] = sized[V]{v, bytes}
}

func (m *recent[V]) clear() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.young, m.old, m.bytes = nil, nil, 0
}

// sourceCacheBytes is the size of each of a SourceCache's two generations.
const textBytes = 8 << 20

// SourceCache holds the scripts that a server has received, by digest, so that a client can follow EVAL with EVALSHA on
// the same server. It is safe for concurrent use. Lookups in a nil cache always miss.
type Texts struct{ recent recent[[]byte] }

// NewSourceCache returns an empty cache.
func NewTexts() *Texts { return &Texts{recent[[]byte]{limit: textBytes}} }

func (t *Texts) find(digest []byte) []byte {
	if t == nil {
		return nil
	}
	text, _ := t.recent.get(digest)
	return text
}

// put caches a script and reports whether it was already cached.
func (t *Texts) keep(digest, text []byte) (before bool) {
	if t == nil {
		return false
	}
	if _, before = t.recent.get(digest); !before {
		t.recent.put(digest, append([]byte(nil), text...), len(text))
	}
	return before
}

// Add caches a script sent with SCRIPT LOAD.
func (t *Texts) Keep(text []byte) { t.keep(Digest(text), text) }

// Clear empties the cache, for SCRIPT FLUSH.
func (t *Texts) Forget() { t.recent.clear() }

// MaskCached returns a copy of the SCRIPT EXISTS arguments, to be sent to a partition, in which cached digests are
// empty.
func (t *Texts) Known(args [][]byte) [][]byte {
	out := append([][]byte(nil), args...)
	for i, digest := range args[2:] {
		if t.find(lower(digest)) != nil {
			out[2+i] = nil
		}
	}
	return out
}

// Count returns the number and total size of the cached scripts.
func (t *Texts) Count() (scripts, bytes int) {
	t.recent.mu.Lock()
	defer t.recent.mu.Unlock()
	for _, e := range t.recent.young {
		scripts, bytes = scripts+1, bytes+e.bytes
	}
	for digest, e := range t.recent.old {
		if _, again := t.recent.young[digest]; !again {
			scripts, bytes = scripts+1, bytes+e.bytes
		}
	}
	return scripts, bytes
}
