package sim

import (
	"math"
	"slices"
)

// timeline holds the successive values of something that only one client writes. The first is the zero value.
type timeline[T any] []timedValue[T]

// timedValue is a write. If it takes effect, it does so between two simulated times.
type timedValue[T any] struct {
	value     T
	*interval // shared by the writes of a transaction
}

type interval struct{ earliest, latest int64 }

// never is the latest time of a write with an unknown outcome, and also the earliest of one that was rejected.
const never = math.MaxInt64

func newTimeline[T any]() *timeline[T] { return &timeline[T]{{interval: &interval{}}} }

func (t *timeline[T]) add(value T, when *interval) { *t = append(*t, timedValue[T]{value, when}) }

// during returns the writes whose values a read between two times may see, newest first.
func (t *timeline[T]) during(from, to int64) (possible []timedValue[T]) {
	for _, v := range slices.Backward(*t) {
		if v.earliest <= to {
			possible = append(possible, v)
		}
		if v.latest <= from {
			break
		}
	}
	return possible
}

// observe reports whether a read between two times may have returned a value that fits. If only one write explains that, no later read
// may miss it, or the rest of its transaction.
func (t *timeline[T]) observe(from, to int64, fits func(T) bool) bool {
	seen := slices.DeleteFunc(t.during(from, to), func(v timedValue[T]) bool { return !fits(v.value) })
	if len(seen) == 1 {
		seen[0].latest = min(seen[0].latest, to)
	}
	return len(seen) > 0
}
