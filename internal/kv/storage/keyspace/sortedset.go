package keyspace

import (
	"bytes"
	"math"
	"slices"
	"sort"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// SortedSet is the accessor for a sorted set, which is ordered by score and then by member. Its Mark records the Redis
// encoding; see Encoding.
type SortedSet struct {
	collection
	members tree.Tree // for a large set, the same elements ordered by member hash
}

// OpenSortedSet opens a key that holds a sorted set, or does not exist.
func OpenSortedSet(st *store.Store, key []byte, it store.Item) (s SortedSet) {
	s.open(st, key, store.SortedSet, it)
	s.members = st.Tree(key, store.SortedSet, 1, s.c.Trees[1])
	return s
}

func appendElement(dst, member []byte, score float64) []byte {
	return append(tree.AppendScore(dst, score), member...)
}

// Len returns the number of members.
func (s *SortedSet) Len() int { return s.elements.len() }

// names returns the index by member, which for a large set is the members tree.
func (s *SortedSet) names() nameIndex {
	return nameIndex{&sequence{tree: s.members, packed: s.elements.packed, large: s.elements.large}}
}

func (s *SortedSet) find(member []byte, at *searchResult) bool { return s.names().find(member, at) }

// Score returns the score of a member and whether the member exists.
func (s *SortedSet) Score(member []byte) (float64, bool) {
	var at searchResult
	if !s.find(member, &at) {
		return 0, false
	}
	return tree.Score(at.element), true
}

// Put sets the score of a member, adding it if necessary. score must not be NaN. member may alias the memory of other
// keys, but not of this sorted set.
func (s *SortedSet) Put(member []byte, score float64) {
	s.Update(member, func(float64, bool) (float64, bool) { return score, true })
}

// Update calls choose with the member's current score, if any, and stores the score it returns unless put is false. It
// reports whether the set changed. member is subject to the same restriction as in Put.
func (s *SortedSet) Update(member []byte, choose func(old float64, exists bool) (score float64, put bool)) (changed bool) {
	var at searchResult
	old, exists := 0.0, s.find(member, &at)
	if exists {
		old = tree.Score(at.element)
	}
	score, put := choose(old, exists)
	if !put || exists && score == old {
		return false
	}
	s.changed = true
	var buf [128]byte
	element := appendElement(buf[:0], member, score)
	if s.elements.large {
		s.putLarge(&at, element)
	} else {
		s.putPacked(&at, element)
	}
	if !exists {
		s.updateEncoding(member)
	}
	return true
}

// putLarge inserts or replaces an element in both trees, given the result of searching for its member.
func (s *SortedSet) putLarge(at *searchResult, element []byte) {
	if at.element == nil {
		s.members.Insert(&at.pos, element)
	} else {
		p, _ := s.elements.tree.Seek(at.element)
		s.elements.tree.Remove(&p)
		s.members.Replace(&at.pos, element)
	}
	p, _ := s.elements.tree.Seek(element)
	s.elements.tree.Insert(&p, element)
}

func (s *SortedSet) putPacked(at *searchResult, element []byte) {
	if at.element != nil {
		s.elements.edit(at.from, at.to, nil, false)
	}
	if len(s.elements.packed)+tree.ElementSize(len(element)) > maxPacked {
		s.convertToTrees()
		s.find(element[tree.ScoreBytes:], at)
		s.putLarge(at, element)
		return
	}
	offset := s.elements.packed.Offset(s.rank(element))
	s.elements.edit(offset, offset, element, true)
}

// convertToTrees moves the packed elements into the two trees.
func (s *SortedSet) convertToTrees() {
	s.elements.convertToTree()
	s.elements.each(0, func(element []byte) bool {
		p := s.seekMember(element)
		s.members.Insert(&p, element)
		return true
	})
}

// seekMember returns the position of an element, or its insertion point, in the members tree.
func (s *SortedSet) seekMember(element []byte) tree.Cursor {
	var buf [128]byte
	p, _ := s.members.Seek(s.members.Order.AppendKey(buf[:0], element))
	return p
}

// rank returns the number of elements that sort before element, which need not exist.
func (s *SortedSet) rank(element []byte) int {
	if s.elements.large {
		p, _ := s.elements.tree.Seek(element)
		return int(s.elements.tree.Rank(&p))
	}
	n := 0
	for offset := 0; offset < len(s.elements.packed); n++ {
		var e []byte
		if e, offset = s.elements.packed.At(offset); bytes.Compare(e, element) >= 0 {
			break
		}
	}
	return n
}

// Remove removes a member and reports whether it existed.
func (s *SortedSet) Remove(member []byte) bool {
	var at searchResult
	if !s.find(member, &at) {
		return false
	}
	s.changed = true
	if s.elements.large {
		p, _ := s.elements.tree.Seek(at.element)
		s.elements.tree.Remove(&p)
		s.members.Remove(&at.pos)
	} else {
		s.elements.edit(at.from, at.to, nil, false)
	}
	return true
}

// RemoveRange removes n members starting at rank i. All of them must exist.
func (s *SortedSet) RemoveRange(i, n int) {
	if n <= 0 {
		return
	}
	s.changed = true
	if s.elements.large {
		left := n
		s.elements.each(i, func(element []byte) bool {
			p := s.seekMember(element)
			s.members.Remove(&p)
			left--
			return left > 0
		})
	}
	s.elements.remove(i, n)
}

// Rank returns the zero-based rank and the score of a member, and whether it exists.
func (s *SortedSet) Rank(member []byte) (rank int, score float64, exists bool) {
	var at searchResult
	if !s.find(member, &at) {
		return 0, 0, false
	}
	return s.rank(at.element), tree.Score(at.element), true
}

// CountBelowScore returns the number of members with a score less than score, or less than or equal to it if orEqual is set.
func (s *SortedSet) CountBelowScore(score float64, orEqual bool) int {
	if !orEqual {
		return s.rank(tree.AppendScore(nil, score))
	}
	if math.IsInf(score, 1) {
		return s.Len()
	}
	return s.rank(tree.AppendScore(nil, math.Nextafter(score+0, math.Inf(1))))
}

// CountBeforeName returns the number of members that sort before name, including name itself if orEqual is set. The members must
// be in lexicographic order, as they are if all have the same score.
func (s *SortedSet) CountBeforeName(name []byte, orEqual bool) int {
	n := s.Len()
	if n == 0 {
		return 0
	}
	first := s.elements.at(0)[:tree.ScoreBytes]
	if !bytes.Equal(first, s.elements.at(n - 1)[:tree.ScoreBytes]) {
		return sort.Search(n, func(i int) bool {
			member, _ := s.At(i)
			c := bytes.Compare(member, name)
			return c > 0 || c == 0 && !orEqual
		})
	}
	element := slices.Concat(first, name)
	if orEqual {
		element = append(element, 0) // the immediate successor of name
	}
	return s.rank(element)
}

// At returns the member with rank i, which must be in range, and its score.
func (s *SortedSet) At(i int) (member []byte, score float64) {
	e := s.elements.at(i)
	return e[tree.ScoreBytes:], tree.Score(e)
}

// Each calls f for each member from rank i onward until f returns false.
func (s *SortedSet) Each(i int, f func(member []byte, score float64) bool) {
	s.elements.each(i, func(e []byte) bool { return f(e[tree.ScoreBytes:], tree.Score(e)) })
}

// EachBack is like Each but iterates backward from rank i, which must be in range.
func (s *SortedSet) EachBack(i int, f func(member []byte, score float64) bool) {
	s.elements.eachBack(i, func(e []byte) bool { return f(e[tree.ScoreBytes:], tree.Score(e)) })
}

// Scan calls f for about count members, or until f returns false, and returns the next cursor. A scan starts and ends
// with cursor 0. It visits every member that exists throughout, despite changes between calls.
func (s *SortedSet) Scan(cursor uint64, count int, f func(member []byte, score float64) bool) (next uint64) {
	return s.names().scan(cursor, count, func(e []byte) bool { return f(e[tree.ScoreBytes:], tree.Score(e)) })
}

// Save writes the modifications to the store.
func (s *SortedSet) Save() {
	if s.changed {
		s.c.Trees[1] = s.members.Root
	}
	s.collection.Save()
}
