package command

import (
	"math/bits"
	"slices"
)

// UniformInt maps a random 64-bit value to a uniformly distributed integer in [0, n).
func UniformInt(random uint64, n int) int {
	high, _ := bits.Mul64(random, uint64(n))
	return int(high)
}

// SampleIndexes returns a uniform random sample of count distinct integers from [0, n), in ascending order. count must not
// exceed n.
func SampleIndexes(count, n int, random func() uint64) []int {
	chosen := make([]int, 0, count)
	if count > n/4 {
		for i := 0; len(chosen) < count; i++ { // Knuth's algorithm S
			if UniformInt(random(), n-i) < count-len(chosen) {
				chosen = append(chosen, i)
			}
		}
		return chosen
	}
	seen := make(map[int]struct{}, count) // Floyd's algorithm
	for i := n - count; i < n; i++ {
		at := UniformInt(random(), i+1)
		if _, taken := seen[at]; taken {
			at = i
		}
		seen[at] = struct{}{}
		chosen = append(chosen, at)
	}
	slices.Sort(chosen)
	return chosen
}
