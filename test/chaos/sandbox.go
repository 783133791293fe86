//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// sandboxEnvVar is set in the environment of the sandboxed process.
const sandboxEnvVar = "RINGKV_CHAOS_INSIDE"

func inSandbox() bool { return os.Getenv(sandboxEnvVar) != "" }

// runInSandbox re-executes this binary with the same arguments as the init process of new namespaces. It returns the
// exit code, or an error if the kernel does not allow namespaces. Nothing in the sandbox can outlive this process.
func runInSandbox() (int, error) {
	// Pdeathsig fires when the parent thread exits, so keep this thread alive.
	runtime.LockOSThread()
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), sandboxEnvVar+"=1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	attributes := &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		Pdeathsig:  syscall.SIGKILL,
	}
	if os.Geteuid() != 0 {
		attributes.Cloneflags |= syscall.CLONE_NEWUSER
		attributes.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}}
		attributes.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}}
	}
	cmd.SysProcAttr = attributes
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	err := cmd.Wait()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return max(1, exit.ExitCode()), nil // -1 after a signal
	}
	return 0, err
}

// enterSandbox completes the setup from inside the sandbox. Afterwards, mounts are invisible to the host and /proc
// shows only the sandbox's processes.
func enterSandbox() error {
	if err := unix.Mount("none", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make mounts private: %w", err)
	}
	if err := unix.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	// ip netns stores its namespaces under /run.
	if err := unix.Mount("tmpfs", "/run", "tmpfs", 0, "mode=0755"); err != nil {
		return fmt.Errorf("mount /run: %w", err)
	}
	return command("ip", "link", "set", "lo", "up")
}

// capabilities describes which faults the host supports. Each field is the reason why a feature is unavailable, or ""
// if it is available.
type capabilities struct {
	noSandbox string // without namespaces there are no network faults or mounts
	noFilter  string // without a packet filter there are no partitions or packet loss
	noShaping string // without a queueing discipline there are no slow links
	noTmpfs   string // without tmpfs there are no full disks
	noFUSE    string // without FUSE there is no power loss
}

// missing describes which faults are skipped, and why.
func (c *capabilities) missing() []string {
	var lines []string
	add := func(what, why string) {
		if why != "" {
			lines = append(lines, fmt.Sprintf("left out: %s: %s", what, why))
		}
	}
	add("network partitions, packet loss, slow links, full disks, power loss", c.noSandbox)
	if c.noSandbox != "" {
		return lines
	}
	add("network partitions and packet loss", c.noFilter)
	add("slow links", c.noShaping)
	add("full disks", c.noTmpfs)
	add("power loss and failing syncs (test/sim has them, without the operating system)", c.noFUSE)
	return lines
}

// missingRequired returns the reasons for the missing features that -complete requires, which are those available to
// root on any Linux. FUSE and queueing disciplines are optional because some kernels lack them.
func (c *capabilities) missingRequired() []string {
	return slices.DeleteFunc([]string{c.noSandbox, c.noFilter, c.noTmpfs}, func(why string) bool { return why == "" })
}

// probeCapabilities tries each feature once. dir is a scratch directory for mounts.
func probeCapabilities(sandbox error, dir string) *capabilities {
	m := &capabilities{}
	if sandbox != nil {
		m.noSandbox = sandbox.Error()
		return m
	}
	why := func(err error) string {
		if err != nil {
			return err.Error()
		}
		return ""
	}
	m.noFilter = why(errors.Join(
		command("iptables", "-w", "-A", "INPUT", "-i", "none", "-m", "statistic", "--mode", "random", "--probability", "0.5", "-j", "DROP"),
		command("iptables", "-w", "-F", "INPUT")))
	m.noShaping = why(errors.Join(
		command("tc", "qdisc", "add", "dev", "lo", "root", "tbf", "rate", "1gbit", "burst", "1mb", "latency", "1ms"),
		command("tc", "qdisc", "del", "dev", "lo", "root")))
	m.noTmpfs = why(tryMount(filepath.Join(dir, "tmpfs"), mountTmpfs))
	m.noFUSE = why(tryMount(filepath.Join(dir, "fuse"), func(at string) error {
		d, err := mountCrashDisk(at)
		if err != nil {
			return err
		}
		return d.unmount()
	}))
	return m
}

func tryMount(at string, mount func(string) error) error {
	if err := os.MkdirAll(at, 0o755); err != nil {
		return err
	}
	if err := mount(at); err != nil {
		return err
	}
	if err := unix.Unmount(at, unix.MNT_DETACH); err != nil && !errors.Is(err, unix.EINVAL) {
		return err
	}
	return os.Remove(at)
}

// command runs a binary. If it fails, the error includes its output.
func command(name string, args ...string) error {
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %v: %w: %s", name, args, err, out)
	}
	return nil
}
