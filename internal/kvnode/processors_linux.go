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

// Go runs on as many processors as the container may use. A node that does not fill them
// wakes a thread on another one for nearly every step of a command, and takes a quarter
// more time for it; if its clients or other nodes need those processors, it hinders them as
// well. So while a node has much to do, it uses no more than it fills. With little to do it
// uses all: what comes then waits least.
const (
	processorsLook = 250 * time.Millisecond
	littleToDo     = 0.25 // of one processor
	quietLooks     = 8    // with little to do, until a load is over and not only pausing
)

// processors returns on how many processors Go should run, which runs on now of them and may
// on most. Since the last look the process had the time of used processors, and those of
// the whole machine were idle for the time of idle.
func processors(now, most int, used, idle float64) int {
	switch {
	case used < littleToDo:
		return most
	case used > float64(now)-0.05: // it fills them: take what nobody else wants
		return min(now+int(math.Round(idle)), most)
	default: // one fewer saves a part of the time, so it need not hold all of it
		return max(min(int(math.Ceil(used-0.2)), now), 1)
	}
}

// fitProcessors keeps Go on as many processors as the node fills, until ctx ends. GOMAXPROCS
// in the environment overrides it. While the node makes much garbage it uses all: on a single one, Go's collector
// lets the network wait for 10 ms at a time.
func fitProcessors(ctx context.Context, logger *slog.Logger, makesGarbage func() bool) {
	if os.Getenv("GOMAXPROCS") != "" {
		return
	}
	ticker := time.NewTicker(processorsLook)
	defer ticker.Stop()
	var last ownTime
	var machine machineTime
	quiet := 0
	for most := runtime.GOMAXPROCS(0); ; {
		t, err := readOwnTime()
		now := runtime.GOMAXPROCS(0)
		most = max(most, now) // the container's limit was raised
		used, idle := (t.used-last.used)/t.at.Sub(last.at).Seconds(), 0.0
		if makesGarbage() {
			used, quiet = 0, quietLooks
		}
		if quiet++; used >= littleToDo {
			quiet = 0
			if err == nil {
				idle, err = machine.idle()
			}
		} else {
			machine = machineTime{} // to read it would take a fourteenth of what an idle node does
		}
		if err != nil {
			logger.Warn("cannot read the machine's CPU usage, using all available CPUs", "error", err)
			runtime.SetDefaultGOMAXPROCS()
			return
		}
		if !last.at.IsZero() && (quiet == 0 || quiet >= quietLooks) {
			switch want := processors(now, most, used, idle); want {
			case now:
			case most:
				runtime.SetDefaultGOMAXPROCS() // follows the container's limit
				most = runtime.GOMAXPROCS(0)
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

// ownTime is what this process has used up to a time, in seconds of a processor.
type ownTime struct {
	at   time.Time
	used float64
}

func readOwnTime() (ownTime, error) {
	var own unix.Rusage
	err := unix.Getrusage(unix.RUSAGE_SELF, &own)
	return ownTime{at: time.Now(), used: time.Duration(own.Utime.Nano() + own.Stime.Nano()).Seconds()}, err
}

// machineTime is for how long processors of the machine were idle up to a time, all
// together, in seconds. Its zero value knows nothing yet.
type machineTime struct {
	at     time.Time
	nobody float64
}

// idle returns how many processors nobody used since it was called last; 0 the first time.
func (m *machineTime) idle() (float64, error) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	machine, err := fs.Stat()
	if err != nil {
		return 0, err
	}
	last := *m
	*m = machineTime{at: time.Now(), nobody: machine.CPUTotal.Idle + machine.CPUTotal.Iowait}
	if last.at.IsZero() {
		return 0, nil
	}
	return (m.nobody - last.nobody) / m.at.Sub(last.at).Seconds(), nil
}
