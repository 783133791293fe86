package loadgen

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestScheduleIsEvenAcrossConnections(t *testing.T) {
	o := &Options{Workers: 7, Pipeline: 1 << 20, Rate: 1000}
	var due []time.Duration
	for i := range o.Workers {
		due = newSchedule(o, i).take(2*time.Second, due)
	}
	slices.Sort(due)
	require.InDelta(t, 2000, len(due), 1)
	for i := 1; i < len(due); i++ {
		require.InDelta(t, time.Millisecond, due[i]-due[i-1], float64(time.Microsecond))
	}
}

func TestScheduleKeepsOverdueCommands(t *testing.T) {
	s := newSchedule(&Options{Workers: 1, Pipeline: 10, Rate: 1000}, 0)
	require.Equal(t, []time.Duration{0}, s.take(0, nil))
	require.Empty(t, s.take(500*time.Microsecond, nil))
	var due []time.Duration
	for n := 0; ; n++ {
		more := s.take(100*time.Millisecond, nil)
		if len(more) == 0 {
			require.Equal(t, 10, n)
			break
		}
		require.LessOrEqual(t, len(more), 10)
		due = append(due, more...)
	}
	for i, d := range due {
		require.Equal(t, time.Duration(i+1)*time.Millisecond, d, "latency is measured from the scheduled time")
	}
	require.Equal(t, []time.Duration{7, 7, 7}, newSchedule(&Options{Workers: 1, Pipeline: 3}, 0).take(7, nil),
		"a closed loop is always due")
}

func TestPoissonArrivalRate(t *testing.T) {
	o := &Options{Workers: 4, Pipeline: 1 << 20, Rate: 1000, Poisson: true, Seed: 42}
	var due []time.Duration
	for i := range o.Workers {
		due = newSchedule(o, i).take(20*time.Second, due)
	}
	require.InDelta(t, 20_000, len(due), 4*math.Sqrt(20_000))
	slices.Sort(due)
	short := 0 // an exponential gap is below its mean with a probability of 1-1/e
	for i := 1; i < len(due); i++ {
		if due[i]-due[i-1] < time.Millisecond {
			short++
		}
	}
	require.InDelta(t, 1-1/math.E, float64(short)/float64(len(due)), 0.02)
}

func TestThrottledLoopSendsFullPipelinesAndForgetsAnOutage(t *testing.T) {
	s := newSchedule(&Options{Workers: 1, Pipeline: 2, Rate: 100, Throttled: true}, 0)
	require.Equal(t, []time.Duration{0, 0}, s.take(0, nil))
	require.Empty(t, s.take(19*time.Millisecond, nil))
	require.Len(t, s.take(20*time.Millisecond, nil), 2)
	var due []time.Duration
	for range 100 {
		due = s.take(time.Minute, due)
	}
	require.Equal(t, slices.Repeat([]time.Duration{time.Minute}, 12), due, "one pipeline for now, and five for the last 100 ms")
}
