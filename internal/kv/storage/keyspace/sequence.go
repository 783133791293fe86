package keyspace

import (
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// sequence is an ordered sequence of elements, either packed or in a tree.
type sequence struct {
	packed tree.Elements
	owned  bool // packed is a private copy that may be modified
	// bufferSource provides the buffer for that copy. If it is nil, the buffer is allocated.
	bufferSource *store.Store
	tree         tree.Tree
	large        bool
}

func (s *sequence) len() int {
	if s.large {
		return int(s.tree.Count)
	}
	return s.packed.Len()
}

// edit replaces the packed bytes between two offsets with element, or removes them if put is false.
func (s *sequence) edit(from, to int, element []byte, put bool) {
	if !s.owned {
		var buf tree.Elements
		if s.bufferSource != nil {
			buf = s.bufferSource.GetBuffer()
		} else {
			buf = make(tree.Elements, 0, len(s.packed)+len(element)+64)
		}
		s.packed, s.owned = append(buf, s.packed...), true
	}
	s.packed = s.packed.Splice(from, to, element, put)
}

// convertToTree moves the packed elements into a tree, in the tree's order.
func (s *sequence) convertToTree() {
	for offset := 0; offset < len(s.packed); {
		var element []byte
		element, offset = s.packed.At(offset)
		if s.tree.Order.By == tree.ByPosition {
			s.tree.Append(element)
			continue
		}
		var buf [128]byte
		p, _ := s.tree.Seek(s.tree.Order.AppendKey(buf[:0], element))
		s.tree.Insert(&p, element)
	}
	s.packed, s.owned, s.large = nil, false, true
}

// at returns the element at index i, which must be in range.
func (s *sequence) at(i int) []byte {
	if s.large {
		p := s.tree.At(uint32(i))
		s.tree.SkipLeafEnd(&p)
		return p.Element()
	}
	element, _ := s.packed.At(s.packed.Offset(i))
	return element
}

// insert inserts an element before index i, or at the end if i equals the length.
func (s *sequence) insert(i int, element []byte) {
	if !s.large && len(s.packed)+tree.ElementSize(len(element)) > maxPacked {
		s.convertToTree()
	}
	if s.large {
		p := s.tree.At(uint32(i))
		s.tree.Insert(&p, element)
		return
	}
	offset := s.packed.Offset(i)
	s.edit(offset, offset, element, true)
}

// replace replaces the element at index i.
func (s *sequence) replace(i int, element []byte) {
	if s.large {
		p := s.tree.At(uint32(i))
		s.tree.SkipLeafEnd(&p)
		s.tree.Replace(&p, element)
		return
	}
	offset := s.packed.Offset(i)
	_, next := s.packed.At(offset)
	s.edit(offset, next, element, true)
	if len(s.packed) > maxPacked {
		s.convertToTree()
	}
}

// remove removes n elements starting at index i.
func (s *sequence) remove(i, n int) {
	if s.large {
		s.tree.RemoveRange(uint32(i), uint32(n))
		return
	}
	from := s.packed.Offset(i)
	to := from + s.packed[from:].Offset(n)
	s.edit(from, to, nil, false)
}

// each calls f for each element from index i onward until f returns false.
func (s *sequence) each(i int, f func(element []byte) bool) {
	if s.large {
		s.tree.Each(uint32(i), f)
		return
	}
	for offset := s.packed.Offset(i); offset < len(s.packed); {
		var element []byte
		if element, offset = s.packed.At(offset); !f(element) {
			return
		}
	}
}

// eachBack is like each but iterates backward from index i, which must be in range.
func (s *sequence) eachBack(i int, f func(element []byte) bool) {
	if s.large {
		s.tree.EachBack(uint32(i), f)
		return
	}
	var buf [128]int
	for offsets := s.packed.Offsets(buf[:0]); i >= 0; i-- {
		if element, _ := s.packed.At(offsets[i]); !f(element) {
			return
		}
	}
}
