//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// process is a child process.
type process struct {
	cmd  *exec.Cmd
	done chan struct{}
}

// stopGrace is how long a server may take to stop before it is killed.
const stopGrace = 30 * time.Second

// startProcess creates dir and runs a program in it, with its output in a file next to dir. The child is killed if this
// program dies.
func startProcess(dir, name string, args ...string) (*process, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	return startLogged(dir+".log", cmd)
}

// startLogged starts a command, and appends its output to a file.
func startLogged(file string, cmd *exec.Cmd) (*process, error) {
	log, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close() // the child has its own descriptor
	p := &process{cmd: cmd, done: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = p.cmd.Wait() // failures appear in its log
		close(p.done)
	}()
	return p, nil
}

// outputOf runs a command and returns its output. An error includes the command's messages.
func outputOf(cmd *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Path), err, &stderr)
	}
	return out, nil
}

// startSelf runs this program as a server and waits until address accepts connections.
func startSelf(ctx context.Context, dir, address string, args ...string) (*process, error) {
	own, err := os.Executable()
	if err != nil {
		return nil, err
	}
	p, err := startProcess(dir, own, args...)
	if err != nil {
		return nil, err
	}
	if err := await(ctx, func(ctx context.Context) error { return reachable(ctx, address) }); err != nil {
		p.kill()
		return nil, err
	}
	return p, nil
}

func (p *process) pid() int { return p.cmd.Process.Pid }

// stop sends SIGTERM and waits for the process to exit, killing it after stopGrace.
func (p *process) stop() {
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may have exited
	select {
	case <-p.done:
	case <-time.After(stopGrace):
		p.kill()
	}
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.done
}

// residentBytes returns the resident set size of a process.
func residentBytes(pid int) (int64, error) { return statusBytes(pid, "VmRSS") }

// statusBytes returns a size from the status file of a process; see proc(5).
func statusBytes(pid int, field string) (int64, error) {
	b, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "status"))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, field+":"); ok {
			kilobytes, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(rest), "kB")), 10, 64)
			return kilobytes << 10, err
		}
	}
	return 0, fmt.Errorf("process %d has no %s", pid, field)
}

// bytesRead returns how much a process has read from files and sockets.
func bytesRead(pid int) (n int64, err error) {
	b, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "io"))
	if err == nil {
		_, err = fmt.Sscanf(string(b), "rchar: %d", &n)
	}
	return n, err
}

// cpuTime returns the total CPU time of a process.
func cpuTime(pid int) (time.Duration, error) {
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|2), &t); err != nil { // the clock that clock_getcpuclockid(3) returns
		return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}

// exitedChildrenCPUTime returns the total CPU time of the children that a process has waited for.
func exitedChildrenCPUTime(pid int) (time.Duration, error) {
	b, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	if err != nil {
		return 0, err
	}
	const cutime, cstime, tick = 13, 14, 10 * time.Millisecond // counted from the field after the name; see proc_pid_stat(5)
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	user, err1 := strconv.Atoi(fields[cutime])
	system, err2 := strconv.Atoi(fields[cstime])
	return time.Duration(user+system) * tick, errors.Join(err1, err2)
}
