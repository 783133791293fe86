package keyspace

import "github.com/ringkv/ringkv/internal/kv/storage/tree"

// sampleSize is the number of elements sampled to estimate the size of a large collection.
const sampleSize = 64

// bytes estimates the total size of the elements.
func (s *sequence) bytes() int64 {
	if !s.large {
		return int64(len(s.packed))
	}
	n, sum := int64(0), int64(0)
	s.each(0, func(element []byte) bool {
		n++
		sum += int64(tree.ElementSize(len(element)))
		return n < sampleSize
	})
	return sum * int64(s.len()) / n
}

// Bytes estimates the total size of the members.
func (s *Set) Bytes() int64 { return s.elements.bytes() }

// Bytes estimates the total size of the members and their scores.
func (s *SortedSet) Bytes() int64 {
	if s.elements.large {
		return 2 * s.elements.bytes() // each element is in both trees
	}
	return s.elements.bytes()
}
