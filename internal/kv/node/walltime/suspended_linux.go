package walltime

import "golang.org/x/sys/unix"

const runningClock, sleepingClock = unix.CLOCK_MONOTONIC, unix.CLOCK_BOOTTIME
