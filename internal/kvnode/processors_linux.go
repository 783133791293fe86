package kvnode

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// By default Go uses as many CPUs as the container allows. A node that does not saturate them wakes a thread on another
// CPU for nearly every step of a command, which costs a quarter more CPU time and competes with clients or other nodes
// that need those CPUs. A busy node therefore uses only as many CPUs as it saturates. A nearly idle node uses all of
// them, which minimizes latency.
const (
	cpuSampleInterval = 250 * time.Millisecond
	lowCPUUsage       = 0.25 // fraction of one CPU
	quietSamples      = 8    // consecutive low samples after which a load has ended rather than paused
	saturation        = 0.9  // fraction of the current CPUs from which the node could use more
	// probeSamples is the number of consecutive saturated samples after which a node tries more CPUs although none is idle. A CPU request
	// is a weight, so only trying shows whether the node may take them from other processes.
	probeSamples = 8
)

// targetProcs returns the desired GOMAXPROCS, given its current and maximum values. used and idle are the CPUs that the
// process used and that were idle on the machine since the last sample. saturated counts the consecutive saturated samples so far.
func targetProcs(current, maxProcs int, used, idle float64, saturated int) int {
	switch {
	case used < lowCPUUsage:
		return maxProcs
	case saturated >= probeSamples:
		return min(2*current, maxProcs)
	case saturated > 0:
		return min(current+int(math.Round(idle)), maxProcs)
	default: // using one CPU fewer also reduces the CPU time needed
		return max(min(int(math.Ceil(used-0.2)), current), 1)
	}
}

// countSaturated adds a sample to the number of consecutive saturated ones.
func countSaturated(before, procs int, used float64) int {
	if used > saturation*float64(procs) {
		return before + 1
	}
	return 0
}

// fitProcessors adjusts GOMAXPROCS to the number of CPUs that the node saturates, until ctx ends. It does nothing if
// GOMAXPROCS is set in the environment. While the node produces much garbage or builds an index, it uses all CPUs, because
// on a single one such work delays the network for 10 ms at a time.
func fitProcessors(ctx context.Context, logger *slog.Logger, hasLongWork func() bool) {
	if os.Getenv("GOMAXPROCS") != "" {
		return
	}
	ticker := time.NewTicker(cpuSampleInterval)
	defer ticker.Stop()
	var last processCPU
	var machine machineCPU
	quiet, saturated := 0, 0
	for maxProcs := runtime.GOMAXPROCS(0); ; {
		t, err := readProcessCPU()
		now := runtime.GOMAXPROCS(0)
		maxProcs = max(maxProcs, now) // the container's limit was raised
		used, idle := (t.used-last.used)/t.at.Sub(last.at).Seconds(), 0.0
		if hasLongWork() {
			used, quiet = 0, quietSamples
		}
		if quiet++; used >= lowCPUUsage {
			quiet = 0
			if err == nil {
				idle, err = machine.idle()
			}
		} else {
			machine = machineCPU{} // sampling it would add a fourteenth to an idle node's CPU use
		}
		if err != nil {
			logger.Warn("cannot read the machine's CPU usage, using all available CPUs", "error", err)
			runtime.SetDefaultGOMAXPROCS()
			return
		}
		saturated = countSaturated(saturated, now, used)
		if !last.at.IsZero() && (quiet == 0 || quiet >= quietSamples) {
			switch want := targetProcs(now, maxProcs, used, idle, saturated); want {
			case now:
			case maxProcs:
				runtime.SetDefaultGOMAXPROCS() // follows the container's limit
				maxProcs = runtime.GOMAXPROCS(0)
			default:
				runtime.GOMAXPROCS(want)
			}
		}
		last = t
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// processCPU is the process's cumulative CPU time, in seconds, at a point in time.
type processCPU struct {
	at   time.Time
	used float64
}

func readProcessCPU() (processCPU, error) {
	var own unix.Rusage
	err := unix.Getrusage(unix.RUSAGE_SELF, &own)
	return processCPU{at: time.Now(), used: time.Duration(own.Utime.Nano() + own.Stime.Nano()).Seconds()}, err
}

// cpuTime returns the CPU time that the process has used.
func cpuTime() time.Duration {
	own, _ := readProcessCPU() // it fails only for invalid arguments
	return time.Duration(own.used * float64(time.Second))
}

// machineCPU is the cumulative idle time of all CPUs, in seconds, at a point in time. The zero value has no sample yet.
type machineCPU struct {
	at          time.Time
	idleSeconds float64
}

// idle returns the average number of idle CPUs since the previous call, or 0 on the first call.
func (m *machineCPU) idle() (float64, error) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	machine, err := fs.Stat()
	if err != nil {
		return 0, err
	}
	last := *m
	*m = machineCPU{at: time.Now(), idleSeconds: machine.CPUTotal.Idle + machine.CPUTotal.Iowait}
	if last.at.IsZero() {
		return 0, nil
	}
	return (m.idleSeconds - last.idleSeconds) / m.at.Sub(last.at).Seconds(), nil
}
