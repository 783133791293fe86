//go:build unix

package resp

import (
	"math"
	"syscall"
	"time"
)

// reservedFDs is the number of file descriptors reserved for the log, snapshots and peers.
const reservedFDs = 512

// connectionLimit returns how many clients the process's limit of open files
// allows; the Go runtime has raised it to the hard limit.
func connectionLimit() (n int64, limited bool) {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return 0, false
	}
	return max(1, int64(min(limit.Cur, math.MaxInt32))-reservedFDs), true
}

// cpuTimes returns the CPU time that the process has used.
func cpuTimes() (user, system time.Duration) {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0, 0
	}
	return time.Duration(u.Utime.Nano()), time.Duration(u.Stime.Nano())
}
