package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPacerSleepsInProportionToWork(t *testing.T) {
	now, urgent := int64(0), false
	var sleeps []time.Duration
	p := &pacer{ratio: 1,
		now: func() int64 { return now }, urgent: func() bool { return urgent },
		sleep: func(d time.Duration) { now += d.Nanoseconds(); sleeps = append(sleeps, d) },
	}
	work := func(d time.Duration) { now += d.Nanoseconds(); p.pause() }
	work(workSlice / 2)
	require.Empty(t, sleeps, "no sleep before a full work slice")
	work(workSlice)
	require.Equal(t, []time.Duration{workSlice * 3 / 2}, sleeps)
	work(time.Minute)
	require.Equal(t, maxPacerSleep, sleeps[1], "the sleep is capped after a disk stall")
	urgent = true
	work(time.Second)
	require.Len(t, sleeps, 2)
}
