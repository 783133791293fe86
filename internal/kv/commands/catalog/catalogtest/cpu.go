package catalogtest

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// ThreadNanos locks the benchmark to its OS thread and returns that thread's CPU time in nanoseconds. Unlike wall time,
// CPU time barely depends on other load on the machine.
func ThreadNanos(b *testing.B) int64 {
	runtime.LockOSThread()
	var t unix.Timespec
	require.NoError(b, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t))
	return t.Nano()
}

// Measure calls f in a benchmark loop and reports the CPU time per call.
func Measure(b *testing.B, f func(i int)) {
	b.ReportAllocs()
	startedAt := ThreadNanos(b)
	for i := 0; b.Loop(); i++ {
		f(i)
	}
	b.ReportMetric(float64(ThreadNanos(b)-startedAt)/float64(b.N), "cpu-ns/op")
}
