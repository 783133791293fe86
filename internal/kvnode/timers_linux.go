package kvnode

import (
	"os"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// timerSlack is how late the kernel may wake a sleeping thread. Go's sysmon thread tries to wake every 20 µs while the
// node is busy, and with Linux's default slack of 50 µs it nearly does, which costs a quarter to a third of the node's
// CPU time. Raft ticks are many times longer than timerSlack. Only threads that block for long need sysmon promptly,
// and slow syncs do not block a thread (see package vfs).
const timerSlack = 4 * time.Millisecond

// parentDeathSignal is the signal that the parent asked the kernel to send when it dies, as kvctl local does. Only the
// main thread has it, and packages are initialized on that thread.
var parentDeathSignal = threadParentDeathSignal()

func threadParentDeathSignal() (signal int32) {
	_, _, _ = unix.RawSyscall(unix.SYS_PRCTL, unix.PR_GET_PDEATHSIG, uintptr(unsafe.Pointer(&signal)), 0) // 0 means none
	return signal
}

// relaxTimers sets timerSlack for all threads of the process. Threads inherit the slack from their creator and sysmon
// starts before main, so the program must re-execute itself. It does so at most once, whatever the result: for threads
// with a real-time policy, for example, Linux accepts the value but keeps 0 (PR_SET_TIMERSLACK(2const)).
func relaxTimers(start func(program string, arguments, environment []string) error) error {
	if os.Getenv(reexecEnv) != "" {
		return os.Unsetenv(reexecEnv)
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if now, err := timerSlackNow(); err != nil || now >= timerSlack {
		return err
	}
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0, 0, 0); err != nil {
		return err
	}
	if now, err := timerSlackNow(); err != nil || now != timerSlack {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	// This thread becomes the main thread of the new program, and need not be the current one.
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(parentDeathSignal), 0, 0, 0); err != nil {
		return err
	}
	return start(self, os.Args, append(os.Environ(), reexecEnv+"=1"))
}

func timerSlackNow() (time.Duration, error) {
	now, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	return time.Duration(now), err
}
