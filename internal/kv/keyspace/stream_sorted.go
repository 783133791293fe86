package keyspace

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/tree"
)

// sorted looks up elements by key prefix in a bytewise ordered sequence. Keys must be unique, and no key may be a
// prefix of another.
type sorted struct{ *sequence }

// seek returns the number of elements before key, and the element that starts with key, or nil.
func (s sorted) seek(key []byte) (rank int, element []byte) {
	if s.large {
		p, _ := s.tree.Seek(key)
		rank = int(s.tree.Rank(&p))
		if s.tree.Settle(&p) && bytes.HasPrefix(p.Element(), key) {
			element = p.Element()
		}
		return rank, element
	}
	rank, from, to := s.place(key)
	if from < to {
		element, _ = s.packed.At(from)
	}
	return rank, element
}

// place returns the rank and byte range of the packed element that starts with key. If there is none, from and to are
// both the insertion point.
func (s sorted) place(key []byte) (rank, from, to int) {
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
func (s sorted) put(key, element []byte) (isNew bool) {
	if !s.large {
		_, from, to := s.place(key)
		if len(s.packed)-(to-from)+tree.ElementSize(len(element)) <= maxPacked {
			s.edit(from, to, element, true)
			return from == to
		}
		s.grow()
	}
	p, _ := s.tree.Seek(key)
	at := p
	if s.tree.Settle(&at) && bytes.HasPrefix(at.Element(), key) {
		s.tree.Replace(&at, element)
		return false
	}
	s.tree.Insert(&p, element)
	return true
}

// take removes the element that starts with key and reports whether it existed.
func (s sorted) take(key []byte) bool {
	if !s.large {
		_, from, to := s.place(key)
		if from < to {
			s.edit(from, to, nil, false)
		}
		return from < to
	}
	p, _ := s.tree.Seek(key)
	if !s.tree.Settle(&p) || !bytes.HasPrefix(p.Element(), key) {
		return false
	}
	s.tree.Remove(&p)
	return true
}

// span returns the index of the first element with the given prefix and the number of such elements.
func (s sorted) span(beginning []byte) (first, n int) {
	first, _ = s.seek(beginning)
	end := bytes.Clone(beginning)
	for end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	end[len(end)-1]++
	after, _ := s.seek(end)
	return first, after - first
}
