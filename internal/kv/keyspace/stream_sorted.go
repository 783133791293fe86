package keyspace

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/tree"
)

// prefixIndex looks up elements by key prefix in a bytewise ordered sequence. Keys must be unique, and no key may be a
// prefix of another.
type prefixIndex struct{ *sequence }

// seek returns the number of elements before key, and the element that starts with key, or nil.
func (s prefixIndex) seek(key []byte) (rank int, element []byte) {
	if s.large {
		p, _ := s.tree.Seek(key)
		rank = int(s.tree.Rank(&p))
		if s.tree.SkipLeafEnd(&p) && bytes.HasPrefix(p.Element(), key) {
			element = p.Element()
		}
		return rank, element
	}
	rank, from, to := s.locate(key)
	if from < to {
		element, _ = s.packed.At(from)
	}
	return rank, element
}

// locate returns the rank and byte range of the packed element that starts with key. If there is none, from and to are
// both the insertion point.
func (s prefixIndex) locate(key []byte) (rank, from, to int) {
	for from < len(s.packed) {
		element, next := s.packed.At(from)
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
func (s prefixIndex) put(key, element []byte) (isNew bool) {
	if !s.large {
		_, from, to := s.locate(key)
		if len(s.packed)-(to-from)+tree.ElementSize(len(element)) <= maxPacked {
			s.edit(from, to, element, true)
			return from == to
		}
		s.convertToTree()
	}
	p, _ := s.tree.Seek(key)
	at := p
	if s.tree.SkipLeafEnd(&at) && bytes.HasPrefix(at.Element(), key) {
		s.tree.Replace(&at, element)
		return false
	}
	s.tree.Insert(&p, element)
	return true
}

// remove removes the element that starts with key and reports whether it existed.
func (s prefixIndex) remove(key []byte) bool {
	if !s.large {
		_, from, to := s.locate(key)
		if from < to {
			s.edit(from, to, nil, false)
		}
		return from < to
	}
	p, _ := s.tree.Seek(key)
	if !s.tree.SkipLeafEnd(&p) || !bytes.HasPrefix(p.Element(), key) {
		return false
	}
	s.tree.Remove(&p)
	return true
}

// span returns the index of the first element with the given prefix and the number of such elements.
func (s prefixIndex) span(prefix []byte) (first, n int) {
	first, _ = s.seek(prefix)
	end := bytes.Clone(prefix)
	for end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	end[len(end)-1]++
	after, _ := s.seek(end)
	return first, after - first
}
