package sorting

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// source iterates over the elements of a key. They alias the store's memory.
type source struct {
	length int
	each   func(from int, f func(element []byte) bool)
	// eachBack iterates in reverse. It is nil for unordered sets.
	eachBack func(from int, f func(element []byte) bool)
}

// open returns the elements of a key, or an empty source if the key does not exist. If the key's type cannot be sorted,
// it writes an error reply.
func open(c *command.Context, key []byte, r *command.Reply) (s source, ok bool) {
	it := c.Item(key)
	switch {
	case !it.Exists():
		return source{}, true
	case it.Kind == store.List:
		l, _ := c.List(key, r)
		return source{l.Len(), l.Each, l.EachBack}, true
	case it.Kind == store.Set:
		members, _ := c.Set(key, r)
		return source{members.Len(), members.Each, nil}, true
	case it.Kind == store.SortedSet:
		members, _ := c.SortedSet(key, r)
		unscored := func(f func([]byte) bool) func([]byte, float64) bool {
			return func(member []byte, _ float64) bool { return f(member) }
		}
		return source{
			members.Len(),
			func(from int, f func([]byte) bool) { members.Each(from, unscored(f)) },
			func(from int, f func([]byte) bool) { members.EachBack(from, unscored(f)) },
		}, true
	}
	r.Error(command.ErrWrongType)
	return source{}, false
}

// slice returns the elements in [from, to) in stored order. If reverse is set and the source is ordered, it counts from
// the end.
func (s *source) slice(from, to int, reverse bool) [][]byte {
	if from >= to {
		return nil
	}
	elements := make([][]byte, 0, to-from)
	add := func(element []byte) bool {
		elements = append(elements, element)
		return len(elements) < to-from
	}
	if reverse && s.eachBack != nil {
		s.eachBack(s.length-1-from, add)
	} else {
		s.each(from, add)
	}
	return elements
}
