package keyspace

import "github.com/ringkv/ringkv/internal/kv/storage/store"

// List is the accessor for a list.
type List struct {
	collection
	mayHaveGrown, mayHaveShrunk bool // since the list was opened or last saved
}

// OpenList opens a key that holds a list, or does not exist.
func OpenList(st *store.Store, key []byte, it store.Item) (l List) {
	l.open(st, key, store.List, it)
	return l
}

// Len returns the number of elements.
func (l *List) Len() int { return l.elements.len() }

// At returns the element at index i, which must be in range.
func (l *List) At(i int) []byte { return l.elements.at(i) }

// Each calls f for each element from index i onward until f returns false.
func (l *List) Each(i int, f func(element []byte) bool) { l.elements.each(i, f) }

// EachBack is like Each but iterates backward from index i, which must be in range.
func (l *List) EachBack(i int, f func(element []byte) bool) { l.elements.eachBack(i, f) }

// Insert inserts an element before index i, or at the end if i equals Len.
func (l *List) Insert(i int, element []byte) {
	l.changed, l.mayHaveGrown = true, true
	l.elements.insert(i, element)
}

// Replace replaces the element at index i, which must be in range.
func (l *List) Replace(i int, element []byte) {
	l.changed, l.mayHaveGrown, l.mayHaveShrunk = true, true, true
	l.elements.replace(i, element)
}

// Remove removes n elements starting at index i. All of them must exist.
func (l *List) Remove(i, n int) {
	if n > 0 {
		l.changed, l.mayHaveShrunk = true, true
		l.elements.remove(i, n)
	}
}

// copyCostRatio is roughly how many adjacent elements can be removed in the time it takes to copy one.
const copyCostRatio = 32

// Trim removes all elements except the n starting at index i, which must exist.
func (l *List) Trim(i, n int) {
	end, length := i+n, l.Len()
	if !l.elements.large || n > length/copyCostRatio {
		l.Remove(end, length-end)
		l.Remove(0, i)
		return
	}
	// Copying the few remaining elements is faster. The store reclaims the old tree incrementally.
	l.Save()
	kept := OpenList(l.st, l.key, store.Item{})
	if n == 0 {
		l.st.Delete(l.key)
		*l = kept
		return
	}
	l.Each(i, func(element []byte) bool {
		kept.Insert(kept.Len(), element)
		return kept.Len() < n
	})
	kept.SetMark(l.Mark())
	kept.exists, kept.expireAt, kept.mayHaveShrunk = true, l.expireAt, true
	*l = kept
}

// A list counts as long once it exceeds longBytes, and until it shrinks to half of that.
const (
	markLong  = 1
	longBytes = 8 << 10
)

// IsLong reports whether the list counts as long; see longBytes.
func (l *List) IsLong() bool { return l.Mark() == markLong }

// Encoding returns the encoding that Redis would use for the list.
func (l *List) Encoding() string {
	if l.IsLong() {
		return "quicklist"
	}
	return "listpack"
}

// Save writes the modifications to the store.
func (l *List) Save() {
	if l.changed {
		l.SetMark(l.mark())
	}
	l.mayHaveGrown, l.mayHaveShrunk = false, false
	l.collection.Save()
}

// mark computes the list's Mark. It measures the elements only if the modifications could have changed the result.
func (l *List) mark() uint8 {
	limit := longBytes
	switch {
	case l.IsLong() && !l.mayHaveShrunk, !l.IsLong() && !l.mayHaveGrown:
		return l.Mark()
	case l.IsLong():
		limit /= 2
	}
	if l.elements.large && l.elements.tree.IsLargerThan(limit) {
		return markLong
	}
	return 0
}
