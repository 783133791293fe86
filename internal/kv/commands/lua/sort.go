package lua

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// sorter performs exactly the comparisons of Lua 5.1's sort, so that equal elements end up in the same order. The
// algorithm is median-of-three quicksort (Sedgewick, Algorithms in Modula-3).
type sorter struct {
	m    *Machine
	L    *vm.Stack
	less vm.Value // a function, or nil
	list []vm.Value
}

func (m *Machine) tableSort(L *vm.Stack) int {
	t := argTable(L, 1)
	m.checkWritable(L, t)
	if !isAbsent(L, 2) {
		argFunction(L, 2)
	}
	s := sorter{m: m, L: L, less: L.Get(2), list: make([]vm.Value, m.length(t))}
	m.chargeBytes(L, len(s.list)*slotBytes)
	for i := range s.list {
		s.list[i] = t.At(i + 1)
	}
	m.sorting = append(m.sorting, s.list)
	defer func() { m.sorting = slices.Delete(m.sorting, len(m.sorting)-1, len(m.sorting)) }()
	s.sort(1, len(s.list))
	for i, v := range s.list {
		m.storeAt(L, t, i+1, v)
	}
	return 0
}

// at returns the element at the 1-based index i, or nil if i is out of range.
func (s *sorter) at(i int) vm.Value {
	if i < 1 || i > len(s.list) {
		return vm.Nil
	}
	return s.list[i-1]
}

func (s *sorter) swap(i, j int) {
	if max(i, j) > len(s.list) || min(i, j) < 1 {
		fail(s.L, "invalid order function for sorting")
	}
	s.list[i-1], s.list[j-1] = s.list[j-1], s.list[i-1]
}

func (s *sorter) isLess(a, b vm.Value) bool {
	s.m.chargeSteps(s.L, 1)
	if s.less.IsNil() {
		return s.L.Less(a, b)
	}
	return s.L.Apply(s.less, a, b).IsTrue()
}

func (s *sorter) sort(low, high int) {
	for low < high {
		if s.isLess(s.at(high), s.at(low)) {
			s.swap(low, high)
		}
		if high-low == 1 {
			return
		}
		middle := (low + high) / 2
		if s.isLess(s.at(middle), s.at(low)) {
			s.swap(middle, low)
		} else if s.isLess(s.at(high), s.at(middle)) {
			s.swap(middle, high)
		}
		if high-low == 2 {
			return
		}
		split := s.partition(low, high, middle)
		if split-low < high-split { // recurse into the smaller part to bound the depth
			s.sort(low, split-1)
			low = split + 1
		} else {
			s.sort(split+1, high)
			high = split - 1
		}
	}
}

// partition partitions the range around the element at middle and returns the pivot's final index.
func (s *sorter) partition(low, high, middle int) int {
	pivot := s.at(middle)
	s.swap(middle, high-1)
	i, j := low, high-1
	for {
		for i++; s.isLess(s.at(i), pivot); i++ {
			if i > high {
				fail(s.L, "invalid order function for sorting")
			}
		}
		for j--; s.isLess(pivot, s.at(j)); j-- {
			if j < low {
				fail(s.L, "invalid order function for sorting")
			}
		}
		if j < i {
			s.swap(high-1, i)
			return i
		}
		s.swap(i, j)
	}
}
