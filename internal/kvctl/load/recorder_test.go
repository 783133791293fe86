package load

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPauseCountsForOverlappingPhases(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(millis int) time.Time { return start.Add(time.Duration(millis) * time.Millisecond) }
	r := newRecorder(start)
	r.mark("kill", at(1000))
	record := func(startedAt, ended int) {
		r.record(round{kind: Write, startedAt: at(startedAt), ended: at(ended), succeeded: 1, key: "k"})
	}
	record(990, 2000) // almost all of it in "kill"
	r.mark("after", at(3000))
	record(2600, 3500) // spans the phase boundary
	record(3400, 3450)
	s := r.snapshot(at(4000), []pendingOp{{kind: Read, startedAt: at(3700), key: "k"}})
	pause := func(name string) time.Duration { return s.Phase(name).Writes.Pause.Millis.Duration() }
	require.Zero(t, pause("start"))
	require.Equal(t, 1010*time.Millisecond, pause("kill"))
	require.Equal(t, 900*time.Millisecond, pause("after"), "the pause is counted in full")
	require.Equal(t, 1010*time.Millisecond, s.Total.Writes.Pause.Millis.Duration())
	require.Equal(t, at(990), s.Total.Writes.Pause.At)
	require.Equal(t, Pause{Millis: 300, At: at(3700), Key: "k"}, s.Phase("after").Reads.Pause, "a pending operation counts as a pause")
	require.EqualValues(t, 3, s.Total.Writes.Succeeded)
	require.EqualValues(t, 2, s.Phase("after").Writes.Succeeded, "operations count in the phase in which they end")
}

func TestGapIsTheTimeWithoutASuccessOfAnyWorker(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(millis int) time.Time { return start.Add(time.Duration(millis) * time.Millisecond) }
	r := newRecorder(start)
	r.begin(at(0), Write)
	r.record(round{kind: Write, startedAt: at(0), ended: at(100), succeeded: 1, key: "a"})
	r.record(round{kind: Write, startedAt: at(0), ended: at(150), refused: 1}) // no success
	r.record(round{kind: Write, startedAt: at(0), ended: at(400), succeeded: 1, key: "b"})
	r.stop(at(600))
	r.begin(at(9000), Write) // the time between two runs is not a gap
	r.record(round{kind: Write, startedAt: at(9000), ended: at(9001), succeeded: 1, key: "a"})
	s := r.snapshot(at(9002), nil)
	require.Equal(t, Pause{Millis: 300, At: at(100)}, s.Total.Writes.Gap)
	require.Zero(t, s.Total.Reads.Gap)
}
