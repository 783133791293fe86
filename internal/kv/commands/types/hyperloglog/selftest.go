package hyperloglog

import (
	"fmt"
	"math"
	"strconv"
)

// SelfTest checks the estimator's accuracy and both encodings on generated elements. It returns the first failure.
func SelfTest() error {
	const maxElements = 100_000
	var s sketch
	for n, check := 1, 10; n <= maxElements; n++ {
		i, rank := rankOf(strconv.AppendInt(nil, int64(n), 10))
		s[i] = max(s[i], rank)
		if n != check {
			continue
		}
		check *= 10
		if off := math.Abs(float64(s.estimate())/float64(n) - 1); off > 0.05 {
			return fmt.Errorf("the estimate for %d elements is off by %.1f %%", n, 100*off)
		}
		for _, allowSparse := range []bool{true, false} {
			var read sketch
			if !read.merge(s.appendTo(nil, allowSparse)) || read != s {
				return fmt.Errorf("a counter of %d elements is not read as it was written", n)
			}
		}
	}
	return nil
}
