package bench

import (
	"math/rand/v2"
	"time"
)

// schedule determines when the commands of one connection are due. Times are relative to the start of the run.
type schedule struct {
	gap      time.Duration // interval between commands; 0 in a closed loop
	next     time.Duration
	random   *rand.Rand // nil for even gaps
	maxBatch int        // maximum commands per batch
}

// newSchedule returns the schedule of connection i.
func newSchedule(o *Options, i int) *schedule {
	s := &schedule{maxBatch: o.Pipeline}
	if o.Rate == 0 {
		return s
	}
	s.gap = time.Duration(float64(o.Connections) / o.Rate * float64(time.Second))
	s.gap = max(s.gap, 1)
	// Stagger the connections, so that their combined commands are evenly spaced.
	s.next = s.gap * time.Duration(i) / time.Duration(o.Connections)
	if o.Poisson {
		s.random = rand.New(rand.NewPCG(o.Seed, uint64(i)<<32))
		s.next = s.exponential()
	}
	return s
}

func (s *schedule) exponential() time.Duration {
	return max(time.Duration(s.random.ExpFloat64()*float64(s.gap)), 1)
}

// isOpenLoop reports whether commands follow a fixed rate.
func (s *schedule) isOpenLoop() bool { return s.gap > 0 }

// take appends the due times of the commands to send now, up to one pipeline. A closed loop always gets a full
// pipeline, due now.
func (s *schedule) take(now time.Duration, due []time.Duration) []time.Duration {
	for len(due) < s.maxBatch {
		if !s.isOpenLoop() {
			due = append(due, now)
			continue
		}
		if s.next > now {
			break
		}
		due = append(due, s.next)
		if s.random != nil {
			s.next += s.exponential()
		} else {
			s.next += s.gap
		}
	}
	return due
}
