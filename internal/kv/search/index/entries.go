package index

import "slices"

// entries holds at most one entry for each key, in segments and a buffer. It is not safe for concurrent use.
type entries struct {
	isText  []bool    // the result of textColumns
	members []*member // none is without live documents
	buffer  buffer
}

// put sets the entry of a key.
func (es *entries) put(key, entry []byte) {
	hash, fingerprint := hashOf(key), hashOf(entry)|1
	if es.removeUnless(key, hash, fingerprint) {
		return
	}
	if es.buffer.add(key, hash, entry, fingerprint); es.buffer.isFull() {
		es.seal()
	}
}

// remove removes the entry of a key, if it has one.
func (es *entries) remove(key []byte) { es.removeUnless(key, hashOf(key), 0) }

// removeUnless removes the entry of a key, unless that has the given fingerprint. It reports whether the entry was kept.
func (es *entries) removeUnless(key []byte, hash, fingerprint uint64) (isKept bool) {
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
	if s := es.buffer.seal(es.isText); s != nil {
		es.members = append(es.members, newMember(s))
	}
}

// replace puts the result of a merge in the place of its inputs.
func (es *entries) replace(inputs []*member, result *member) {
	es.members = slices.DeleteFunc(es.members, func(m *member) bool { return slices.Contains(inputs, m) })
	if result.live > 0 {
		es.members = append(es.members, result)
	}
}

func (es *entries) memory() Memory {
	total := Memory{Live: int64(es.buffer.size())}
	for _, m := range es.members {
		live := m.liveBytes()
		total.Live, total.Garbage = total.Live+int64(live), total.Garbage+int64(m.size-live)
	}
	return total
}
