package load

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// recordWrite records a write of key 7 that took one attempt.
func recordWrite(r *recorder, startedAt, ended time.Time, outcome loadgen.Outcome) {
	write := &loadgen.Command{Kind: loadgen.Write, Number: 7, Outcome: outcome}
	if write.Failed() {
		write.Err = io.EOF
	}
	r.open(0, write, startedAt)
	r.record(0, []*loadgen.Command{write}, ended)
}

func TestPauseCountsForOverlappingPhases(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(millis int) time.Time { return start.Add(time.Duration(millis) * time.Millisecond) }
	r := newRecorder("k", 1, start)
	r.mark("kill", at(1000))
	record := func(startedAt, ended int) {
		recordWrite(r, at(startedAt), at(ended), loadgen.Succeeded)
	}
	record(990, 2000) // almost all of it in "kill"
	r.mark("after", at(3000))
	record(2600, 3500) // spans the phase boundary
	record(3400, 3450)
	r.open(0, &loadgen.Command{Kind: loadgen.Read, Number: 7}, at(3700))
	s := r.snapshot(at(4000))
	pause := func(name string) time.Duration { return s.Phase(name).Writes.Pause.Millis.Duration() }
	require.Zero(t, pause("start"))
	require.Equal(t, 1010*time.Millisecond, pause("kill"))
	require.Equal(t, 900*time.Millisecond, pause("after"), "the pause is counted in full")
	require.Equal(t, 1010*time.Millisecond, s.Total.Writes.Pause.Millis.Duration())
	require.Equal(t, at(990), s.Total.Writes.Pause.At)
	require.Equal(t, Pause{Millis: 300, At: at(3700), Key: "k00000007"}, s.Phase("after").Reads.Pause,
		"a pending operation counts as a pause")
	require.EqualValues(t, 3, s.Total.Writes.Succeeded)
	require.EqualValues(t, 2, s.Phase("after").Writes.Succeeded, "operations count in the phase in which they end")
}

func TestGapIsTheTimeWithoutASuccessOfAnyWorker(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(millis int) time.Time { return start.Add(time.Duration(millis) * time.Millisecond) }
	r := newRecorder("k", 1, start)
	r.begin(at(0), loadgen.Write)
	recordWrite(r, at(0), at(100), loadgen.Succeeded)
	recordWrite(r, at(0), at(150), loadgen.Refused) // no success
	recordWrite(r, at(0), at(400), loadgen.Succeeded)
	r.stop(at(600))
	r.begin(at(9000), loadgen.Write) // the time between two runs is not a gap
	recordWrite(r, at(9000), at(9001), loadgen.Succeeded)
	s := r.snapshot(at(9002))
	require.Equal(t, Pause{Millis: 300, At: at(100)}, s.Total.Writes.Gap)
	require.Zero(t, s.Total.Reads.Gap)
}
