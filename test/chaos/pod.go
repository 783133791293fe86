//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// pod is a node configured as it would be in a container with a memory limit. Unless it has a cgroup, the test
// compares that limit with the peak resident memory.
type pod struct {
	process
	podSize
	addrs  localcluster.Addresses
	admin  *admin.Client
	volume string
	cgroup *cgroup
}

// podSize is in bytes. The volume is a tmpfs, so the machine's disk does not slow the load down. Without a disk size, a cgroup enforces the
// memory limit instead, and the volume is a directory, because the files of a tmpfs would count as memory.
type podSize struct{ memory, disk int64 }

func (s podSize) memoryLimit() int64 { return s.memory / 4 * 3 }

// startPod starts a node in a new directory. died is called if the process exits unexpectedly.
func startPod(binary, dir string, at localcluster.Addresses, size podSize, died func(string)) (*pod, error) {
	p := &pod{podSize: size, addrs: at, admin: admin.NewClient(at.Peer), volume: filepath.Join(dir, "volume")}
	if err := os.MkdirAll(p.volume, 0o755); err != nil {
		return nil, err
	}
	if err := p.limit(); err != nil {
		return nil, err
	}
	port := func(at string) string { _, port, _ := net.SplitHostPort(at); return port }
	p.name, p.logFile = filepath.Base(dir), filepath.Join(dir, "node.log")
	p.launch = func(start func() error) error { return start() }
	p.onUnexpectedExit = func(how string) {
		died(fmt.Sprintf("%s exited unexpectedly (%s): %s", p.name, how, lastLines(p.logFile, 5)))
	}
	p.args = []string{
		"env", fmt.Sprint("GOMEMLIMIT=", size.memory/10*9),
		binary, "--name", p.name, "--dir", filepath.Join(p.volume, "data"), "--bind", "127.0.0.1",
		"--memory-limit", fmt.Sprint(size.memoryLimit()), "--resp-port", port(at.RESP), "--cluster-port", port(at.Cluster),
		"--http-port", port(at.HTTP), "--peer-port", port(at.Peer), "--metrics-port", port(at.Metrics),
	}
	if p.cgroup != nil {
		p.args = p.cgroup.wrap(p.args)
	}
	return p, p.run()
}

func (p *pod) limit() (err error) {
	if p.disk == 0 {
		p.cgroup, err = newMemoryCgroup(p.memory)
		return err
	}
	if err := unix.Mount("tmpfs", p.volume, "tmpfs", 0, fmt.Sprint("size=", p.disk)); err != nil {
		return fmt.Errorf("mount %s: %w", p.volume, err)
	}
	return nil
}

// cpuTime returns the CPU time that the node's process has used.
func (p *pod) cpuTime() (time.Duration, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return 0, fmt.Errorf("%s is not running", p.name)
	}
	var t unix.Timespec
	clock := int32(^p.cmd.Process.Pid<<3 | 2) // as clock_getcpuclockid(3) computes it
	err := unix.ClockGettime(clock, &t)
	return time.Duration(t.Nano()), err
}

// takePeak returns the peak resident memory since the last call, in bytes.
func (p *pod) takePeak() (int64, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return 0, fmt.Errorf("%s is not running", p.name)
	}
	proc := fmt.Sprintf("/proc/%d/", p.cmd.Process.Pid)
	status, err := os.ReadFile(proc + "status")
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	number, _, _ := strings.Cut(rest, "kB")
	peak, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64)
	_ = os.WriteFile(proc+"clear_refs", []byte("5"), 0) // resets the peak; if it fails, later ones include this one
	return peak << 10, err
}

// remove kills the node and deletes its volume, but keeps its log file.
func (p *pod) remove() error {
	if p.cgroup != nil {
		return errors.Join(p.close(syscall.SIGKILL), p.cgroup.remove(), os.RemoveAll(p.volume))
	}
	return errors.Join(p.close(syscall.SIGKILL), unix.Unmount(p.volume, unix.MNT_DETACH))
}
