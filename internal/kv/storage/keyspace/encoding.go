package keyspace

import (
	"bytes"
	"strconv"
)

// The Mark of a set or sorted set records the encoding that Redis would use, for OBJECT ENCODING. As in Redis, it never
// reverts to a more compact one.
const (
	encodingIntset uint8 = iota // a set that has only ever held integers
	encodingListpack
	encodingTable
)

// Redis's defaults for set-max-intset-entries, set-max-listpack-entries and set-max-listpack-value. The last two also
// apply to sorted sets.
const (
	maxIntsetEntries   = 512
	maxListpackEntries = 128
	maxListpackValue   = 64
)

// Encoding returns the encoding that Redis would use for the set.
func (s *Set) Encoding() string { return [...]string{"intset", "listpack", "hashtable"}[s.Mark()] }

// updateEncoding updates the encoding after member has been added.
func (s *Set) updateEncoding(member []byte) {
	switch s.Mark() {
	case encodingIntset:
		switch {
		case !isInteger(member):
			s.SetMark(encodingFor(s.Len(), member))
		case s.elements.large && s.Len() > maxIntsetEntries: // a packed set cannot have that many
			s.SetMark(encodingTable)
		}
	case encodingListpack:
		s.SetMark(encodingFor(s.Len(), member))
	}
}

// Encoding returns the encoding that Redis would use for the sorted set.
func (s *SortedSet) Encoding() string {
	if s.Mark() == encodingTable {
		return "skiplist"
	}
	return "listpack"
}

func (s *SortedSet) updateEncoding(member []byte) {
	if s.Mark() != encodingTable {
		s.SetMark(encodingFor(s.Len(), member))
	}
}

// encodingFor returns the encoding of a listpack that has grown to n members by adding last.
func encodingFor(n int, last []byte) uint8 {
	if n > maxListpackEntries || len(last) > maxListpackValue {
		return encodingTable
	}
	return encodingListpack
}

// isInteger reports whether member is a 64-bit integer in the canonical form that Redis requires.
func isInteger(member []byte) bool {
	digits := bytes.TrimPrefix(member, []byte("-"))
	if len(digits) == 0 || len(digits) > 19 || digits[0] < '1' || digits[0] > '9' {
		return string(member) == "0"
	}
	_, err := strconv.ParseInt(string(member), 10, 64)
	return err == nil
}
