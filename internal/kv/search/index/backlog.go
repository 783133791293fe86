package index

import (
	"container/list"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// minLongEntry is the size from which an entry would take too long to seal while the store is locked.
const minLongEntry = 32 << 10

// longEntry is an entry that gets a segment of its own. It is immutable.
type longEntry struct {
	key         string
	fingerprint uint64
	size        int // the expected size of the segment
	// segment needs no lock. Whichever step or query calls it first does the work, and the others wait for that.
	segment func() *segment
}

// expectedSize is a generous guess at what an entry takes in a segment, so that writes cannot outrun the memory limit.
func expectedSize(entry []byte) int { return 2 * len(entry) }

// backlog holds the long entries that are not among the segments of an index yet. The zero value is empty.
type backlog struct {
	order list.List // of *longEntry, oldest first
	byKey map[string]*list.Element
	size  int
}

// add requires that the key is not in the backlog.
func (b *backlog) add(d *schema.Definition, key, entry []byte, fingerprint uint64) {
	var own buffer
	own.add(key, hashOf(key), entry, fingerprint)
	e := &longEntry{string(key), fingerprint, expectedSize(entry), sync.OnceValue(func() *segment { return own.seal(d) })}
	if b.byKey == nil {
		b.byKey = map[string]*list.Element{}
	}
	b.byKey[e.key], b.size = b.order.PushBack(e), b.size+e.size
}

// find and oldest return nil if there is no such entry.
func (b *backlog) find(key []byte) *longEntry { return entryAt(b.byKey[string(key)]) }

func (b *backlog) oldest() *longEntry { return entryAt(b.order.Front()) }

func entryAt(at *list.Element) *longEntry {
	if at == nil {
		return nil
	}
	return at.Value.(*longEntry)
}

func (b *backlog) all() (entries []*longEntry) {
	for at := b.order.Front(); at != nil; at = at.Next() {
		entries = append(entries, entryAt(at))
	}
	return entries
}

// remove reports whether the entry was still in the backlog.
func (b *backlog) remove(e *longEntry) bool {
	at := b.byKey[e.key]
	if entryAt(at) != e {
		return false
	}
	b.order.Remove(at)
	delete(b.byKey, e.key)
	b.size -= e.size
	return true
}
