package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPacerSleepsInProportionToWork(t *testing.T) {
	now, hurry := int64(0), false
	var rests []time.Duration
	p := &pacer{ratio: 1,
		now: func() int64 { return now }, hurry: func() bool { return hurry },
		sleep: func(d time.Duration) { now += d.Nanoseconds(); rests = append(rests, d) },
	}
	work := func(d time.Duration) { now += d.Nanoseconds(); p.pause() }
	work(workSlice / 2)
	require.Empty(t, rests, "no sleep before a full work slice")
	work(workSlice)
	require.Equal(t, []time.Duration{workSlice * 3 / 2}, rests)
	work(time.Minute)
	require.Equal(t, maxPacerSleep, rests[1], "the sleep is capped after a disk stall")
	hurry = true
	work(time.Second)
	require.Len(t, rests, 2)
}
