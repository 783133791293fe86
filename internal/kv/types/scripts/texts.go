package scripts

import "sync"

// recent is a map of what was used last: when the young ones are many they become the old ones, and what
// was old is forgotten, unless it has been used since.
type recent[V any] struct {
	mu         sync.Mutex
	young, old map[string]sized[V]
	bytes      int // of the young ones
	limit      int // for that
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

// put adds a value that takes so many bytes.
func (m *recent[V]) put(key []byte, v V, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, there := m.young[string(key)]; !there {
		m.add(string(key), v, bytes)
	}
}

func (m *recent[V]) add(key string, v V, bytes int) {
	const each = 200 // what an entry takes beside its bytes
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

// textBytes is how much of the newest scripts a server keeps, and as much of older ones.
const textBytes = 8 << 20

// Texts are the scripts that came through a server by EVAL, by digest: whoever has sent one there can run it
// by EVALSHA. Any goroutine may use them. Nil knows none.
type Texts struct{ recent recent[[]byte] }

// NewTexts returns an empty collection.
func NewTexts() *Texts { return &Texts{recent[[]byte]{limit: textBytes}} }

func (t *Texts) find(digest []byte) []byte {
	if t == nil {
		return nil
	}
	text, _ := t.recent.get(digest)
	return text
}

// keep keeps a script, and tells whether it was there before.
func (t *Texts) keep(digest, text []byte) (before bool) {
	if t == nil {
		return false
	}
	if _, before = t.recent.get(digest); !before {
		t.recent.put(digest, append([]byte(nil), text...), len(text))
	}
	return before
}

// Keep keeps a script that is being loaded.
func (t *Texts) Keep(text []byte) { t.keep(Digest(text), text) }

// Forget forgets all, as SCRIPT FLUSH asks for.
func (t *Texts) Forget() { t.recent.clear() }

// Known returns SCRIPT EXISTS as a partition gets it: a digest that is known here is empty.
func (t *Texts) Known(args [][]byte) [][]byte {
	out := append([][]byte(nil), args...)
	for i, digest := range args[2:] {
		if t.find(lower(digest)) != nil {
			out[2+i] = nil
		}
	}
	return out
}

// Count returns how many scripts are known, and how many bytes they have.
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
