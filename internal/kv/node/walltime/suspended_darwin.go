package walltime

import "golang.org/x/sys/unix"

const runningClock, sleepingClock = unix.CLOCK_UPTIME_RAW, unix.CLOCK_MONOTONIC_RAW
