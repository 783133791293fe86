package command

import "slices"

// maxInsertionSorted is the number of results up to which inserting into them costs less than sorting everything, even if each element
// displaces all of them.
const maxInsertionSorted = 128

// SortFirst returns the n smallest elements in ascending order, or all if there are fewer. It overwrites s. The sort is not stable.
func SortFirst[E any](s []E, n int, compare func(a, b E) int) []E {
	n = min(n, len(s))
	if n > maxInsertionSorted {
		slices.SortFunc(s, compare)
		return s[:n]
	}
	first := s[:n]
	slices.SortFunc(first, compare)
	for _, e := range s[n:] {
		if n > 0 && compare(e, first[n-1]) < 0 {
			i, _ := slices.BinarySearchFunc(first, e, compare)
			copy(first[i+1:], first[i:])
			first[i] = e
		}
	}
	return first
}
