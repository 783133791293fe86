package loadgen

import (
	"math/rand/v2"
	"time"
)

// catchUp is how much lost time a throttled loop makes up for. It compensates for timer granularity.
const catchUp = 100 * time.Millisecond

// schedule determines when the commands of one worker are due. Times are relative to the start of the run.
type schedule struct {
	closed   bool
	gap      time.Duration // between the commands of an open loop, or the pipelines of a closed one
	next     time.Duration
	random   *rand.Rand // nil for even gaps
	maxBatch int        // maximum commands per batch
}

// newSchedule returns the schedule of worker i.
func newSchedule(o *Options, i int) *schedule {
	s := &schedule{closed: o.Rate == 0 || o.Throttled, maxBatch: o.Pipeline}
	if o.Rate == 0 {
		return s
	}
	s.gap = time.Duration(float64(o.Workers) / o.Rate * float64(time.Second))
	s.gap = max(s.gap, 1)
	if s.closed {
		s.gap *= time.Duration(o.Pipeline)
	}
	// Stagger the workers, so that their combined commands are evenly spaced.
	s.next = s.gap * time.Duration(i) / time.Duration(o.Workers)
	if o.Poisson {
		s.random = rand.New(rand.NewPCG(o.Seed, uint64(i)<<32))
		s.next = s.interval()
	}
	return s
}

func (s *schedule) interval() time.Duration {
	if s.random == nil {
		return s.gap
	}
	return max(time.Duration(s.random.ExpFloat64()*float64(s.gap)), 1)
}

// take appends the due times of the commands to send now, up to one pipeline. A closed loop gets a full pipeline, due now, or nothing.
func (s *schedule) take(now time.Duration, due []time.Duration) []time.Duration {
	if s.closed && s.next <= now {
		s.next = max(s.next, now-catchUp) + s.gap
		for range s.maxBatch {
			due = append(due, now)
		}
		return due
	}
	for len(due) < s.maxBatch && s.next <= now {
		due = append(due, s.next)
		s.next += s.interval()
	}
	return due
}
