//go:build linux || darwin

package walltime

import (
	"time"

	"golang.org/x/sys/unix"
)

// Suspended returns the total time for which the machine has been suspended, during which Go's monotonic clock stops.
func Suspended() time.Duration {
	// A delay between the readings would count as a suspension, but hardly occurs twice in a row.
	return min(readSuspended(), readSuspended())
}

func readSuspended() time.Duration {
	var running, total unix.Timespec
	if unix.ClockGettime(runningClock, &running) != nil || unix.ClockGettime(sleepingClock, &total) != nil {
		return 0
	}
	return time.Duration(total.Nano() - running.Nano())
}
