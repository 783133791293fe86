package index

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// entries holds at most one entry for each key, in segments, a buffer and a backlog. It is not safe for concurrent use.
type entries struct {
	definition *schema.Definition
	members    []*member // none is without live documents
	buffer     buffer
	backlog    backlog
}

// put sets the entry of a key.
func (es *entries) put(key, entry []byte) {
	hash, fingerprint := hashOf(key), hashOf(entry)|1
	if es.removeUnless(key, hash, fingerprint) {
		return
	}
	if len(entry) >= minLongEntry {
		es.backlog.add(es.definition, key, entry, fingerprint)
	} else if es.buffer.add(key, hash, entry, fingerprint); es.buffer.isFull() {
		es.seal()
	}
}

// remove removes the entry of a key, if it has one.
func (es *entries) remove(key []byte) { es.removeUnless(key, hashOf(key), 0) }

// removeUnless removes the entry of a key, unless that has the given fingerprint. It reports whether the entry was kept.
func (es *entries) removeUnless(key []byte, hash, fingerprint uint64) (isKept bool) {
	if e := es.backlog.find(key); e != nil {
		if isKept = e.fingerprint == fingerprint; !isKept {
			es.backlog.remove(e)
		}
		return isKept
	}
	item, collides := es.buffer.find(key, hash)
	switch {
	case collides:
		es.seal()
	case item != nil && item.fingerprint == fingerprint:
		return true
	case item != nil:
		es.buffer.remove(item, hash)
		return false
	}
	for i, m := range es.members {
		doc, found := m.find(key, hash)
		if !found || m.deleted.Contains(doc) {
			continue
		}
		if m.fingerprints[doc] == fingerprint {
			return true
		}
		if m.delete(doc); m.live == 0 {
			es.members = slices.Delete(es.members, i, i+1)
		}
		break
	}
	return false
}

func (es *entries) seal() {
	if len(es.buffer.items) == 0 {
		return
	}
	if s := es.buffer.seal(es.definition); s != nil {
		es.members = append(es.members, newMember(s))
	}
}

// snapshot is the content of entries at one instant.
type snapshot struct {
	parts []part
	long  []*longEntry
}

func (es *entries) snapshot() snapshot {
	es.seal()
	s := snapshot{parts: make([]part, len(es.members)), long: es.backlog.all()}
	for i, m := range es.members {
		s.parts[i].member = m.share()
	}
	return s
}

// replace puts the result of a merge in the place of its inputs.
func (es *entries) replace(inputs []*member, result *member) {
	es.members = slices.DeleteFunc(es.members, func(m *member) bool { return slices.Contains(inputs, m) })
	if result.live > 0 {
		es.members = append(es.members, result)
	}
}

func (es *entries) memory() Memory {
	total := Memory{Live: int64(es.buffer.size() + es.backlog.size)}
	for _, m := range es.members {
		live := m.liveBytes()
		total.Live, total.Garbage = total.Live+int64(live), total.Garbage+int64(m.size-live)
	}
	return total
}
