package keyspace

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// prefixIndex looks up elements by key prefix in a bytewise ordered sequence. Keys must be unique, and no key may be a
// prefix of another.
type prefixIndex struct{ *sequence }

// seek returns the number of elements before key, and the element that starts with key, or nil.
func (pi prefixIndex) seek(key []byte) (rank int, element []byte) {
	if pi.large {
		p, _ := pi.tree.Seek(key)
		rank = int(pi.tree.Rank(&p))
		if pi.tree.SkipLeafEnd(&p) && bytes.HasPrefix(p.Element(), key) {
			element = p.Element()
		}
		return rank, element
	}
	rank, from, to := pi.locate(key)
	if from < to {
		element, _ = pi.packed.At(from)
	}
	return rank, element
}

// locate returns the rank and byte range of the packed element that starts with key. If there is none, from and to are
// both the insertion point.
func (pi prefixIndex) locate(key []byte) (rank, from, to int) {
	for from < len(pi.packed) {
		element, next := pi.packed.At(from)
		if bytes.HasPrefix(element, key) {
			return rank, from, next
		}
		if bytes.Compare(element, key) > 0 {
			break
		}
		from = next
		rank++
	}
	return rank, from, from
}

// put inserts element or replaces the one with the same key, and reports whether it is new. element must not alias the
// store's memory.
func (pi prefixIndex) put(key, element []byte) (isNew bool) {
	if !pi.large {
		_, from, to := pi.locate(key)
		if len(pi.packed)-(to-from)+tree.ElementSize(len(element)) <= maxPacked {
			pi.edit(from, to, element, true)
			return from == to
		}
		pi.convertToTree()
	}
	p, _ := pi.tree.Seek(key)
	at := p
	if pi.tree.SkipLeafEnd(&at) && bytes.HasPrefix(at.Element(), key) {
		pi.tree.Replace(&at, element)
		return false
	}
	pi.tree.Insert(&p, element)
	return true
}

// remove removes the element that starts with key and reports whether it existed.
func (pi prefixIndex) remove(key []byte) bool {
	if !pi.large {
		_, from, to := pi.locate(key)
		if from < to {
			pi.edit(from, to, nil, false)
		}
		return from < to
	}
	p, _ := pi.tree.Seek(key)
	if !pi.tree.SkipLeafEnd(&p) || !bytes.HasPrefix(p.Element(), key) {
		return false
	}
	pi.tree.Remove(&p)
	return true
}

// span returns the index of the first element with the given prefix and the number of such elements.
func (pi prefixIndex) span(prefix []byte) (first, n int) {
	first, _ = pi.seek(prefix)
	end := bytes.Clone(prefix)
	for end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	end[len(end)-1]++
	after, _ := pi.seek(end)
	return first, after - first
}
