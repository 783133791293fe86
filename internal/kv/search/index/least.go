package index

import "slices"

// Least keeps the N least of the items that it is given. It holds at most twice that many.
type Least[T any] struct {
	N       int
	Compare func(a, b T) int

	items  []T
	isFull bool // the first N items are sorted
}

// Add offers an item.
func (l *Least[T]) Add(item T) {
	if last, isFull := l.Last(); l.N == 0 || isFull && l.Compare(item, last) >= 0 {
		return
	}
	if l.items == nil {
		l.items = make([]T, 0, min(l.N, 10)*2) // which suits the default page of a search
	}
	if l.items = append(l.items, item); len(l.items)/2 >= l.N || !l.isFull && len(l.items) == l.N {
		l.items, l.isFull = l.sorted(), true
	}
}

// Last returns an upper bound on the N least items, or false before it has got that many.
func (l *Least[T]) Last() (last T, ok bool) {
	if !l.isFull {
		return last, false
	}
	return l.items[l.N-1], true
}

func (l *Least[T]) sorted() []T {
	slices.SortFunc(l.items, l.Compare)
	return l.items[:min(len(l.items), l.N)]
}

// Take returns the items in order, and starts over. They are valid until the next Add.
func (l *Least[T]) Take() []T {
	items := l.sorted()
	l.items, l.isFull = items[:0], false
	return items
}

// Len returns the number of items that are held.
func (l *Least[T]) Len() int { return len(l.items) }
