package keyspace

import "strconv"

// The Mark of a set or sorted set records the encoding that Redis would use, for OBJECT ENCODING. As in Redis, it never
// reverts to a more compact one.
const (
	asIntegers uint8 = iota // a set that has only ever held integers
	asList
	asTable
)

// Redis's defaults for set-max-intset-entries, set-max-listpack-entries and set-max-listpack-value. The last two also
// apply to sorted sets.
const (
	maxIntegers   = 512
	maxListed     = 128
	maxListedSize = 64
)

// Encoding returns the encoding that Redis would use for the set.
func (s *Set) Encoding() string { return [...]string{"intset", "listpack", "hashtable"}[s.Mark()] }

// noteEncoding updates the encoding after member has been added.
func (s *Set) noteEncoding(member []byte) {
	switch s.Mark() {
	case asIntegers:
		switch {
		case !isInteger(member):
			s.SetMark(listed(s.Len(), member))
		case s.Len() > maxIntegers:
			s.SetMark(asTable)
		}
	case asList:
		s.SetMark(listed(s.Len(), member))
	}
}

// Encoding returns the encoding that Redis would use for the sorted set.
func (s *SortedSet) Encoding() string {
	if s.Mark() == asTable {
		return "skiplist"
	}
	return "listpack"
}

func (s *SortedSet) noteEncoding(member []byte) {
	if s.Mark() != asTable {
		s.SetMark(listed(s.Len(), member))
	}
}

// listed returns the encoding of a listpack that has grown to n members by adding last.
func listed(n int, last []byte) uint8 {
	if n > maxListed || len(last) > maxListedSize {
		return asTable
	}
	return asList
}

// isInteger reports whether member is a 64-bit integer in the canonical form that Redis requires.
func isInteger(member []byte) bool {
	if len(member) > 20 {
		return false
	}
	n, err := strconv.ParseInt(string(member), 10, 64)
	var room [20]byte
	return err == nil && string(strconv.AppendInt(room[:0], n, 10)) == string(member)
}
