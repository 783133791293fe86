//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// machine describes the hardware and the software versions of a run.
type machine struct {
	CPU     string `json:"cpu"`
	Cores   int    `json:"cores"`
	Memory  int64  `json:"memoryBytes"`
	Kernel  string `json:"kernel"`
	SyncP50 string `json:"fdatasyncP50"` // for a 4 KiB write
	SyncP99 string `json:"fdatasyncP99"`
	Go      string `json:"go"`
	Redis   string `json:"redis"`
	Valkey  string `json:"valkey,omitempty"`
	Etcd    string `json:"etcd"`
	Commit  string `json:"commit"`
}

func (m machine) processors() string { return fmt.Sprintf("%d cores of %s", m.Cores, m.CPU) }

func (m machine) String() string {
	return fmt.Sprintf("%s, %d GiB of memory, Linux %s, %s. An fdatasync of 4 KiB takes %s (p99 %s)",
		m.processors(), m.Memory>>30, m.Kernel, m.Go, m.SyncP50, m.SyncP99)
}

// versionOf returns the name and version of a peer, or "" if it is not another store.
func (m machine) versionOf(peer string) string {
	store, _, _ := strings.Cut(peer, ",")
	version := map[string]string{"Redis": m.Redis, "Valkey": m.Valkey, "etcd": m.Etcd}[store]
	if version != "" {
		return store + " " + version
	}
	return ""
}

func describeMachine(ctx context.Context, s *settings) (machine, error) {
	m := machine{Cores: runtime.NumCPU(), Go: runtime.Version()}
	cpus, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return m, err
	}
	for line := range strings.Lines(string(cpus)) {
		if key, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(key) == "model name" {
			m.CPU = strings.TrimSpace(value)
			break
		}
	}
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		return m, err
	}
	m.Memory = int64(info.Totalram) * int64(info.Unit)
	var name unix.Utsname
	if err := unix.Uname(&name); err != nil {
		return m, err
	}
	m.Kernel = unix.ByteSliceToString(name.Release[:])
	p50, p99, err := syncLatency(s.dir)
	if err != nil {
		return m, err
	}
	m.SyncP50, m.SyncP99 = p50.Round(time.Microsecond).String(), p99.Round(time.Microsecond).String()
	m.Redis = field(firstLine(ctx, s.redis, "--version"), "v=")
	if m.Redis == "" {
		return m, fmt.Errorf("cannot run %q: install Redis with hack/redis-servers, and pass its path with -redis", s.redis)
	}
	if s.valkey != "" {
		m.Valkey = field(firstLine(ctx, s.valkey, "--version"), "v=")
	}
	if s.etcd != "" {
		m.Etcd = strings.TrimPrefix(firstLine(ctx, s.etcd, "--version"), "etcd Version: ")
	}
	m.Commit = firstLine(ctx, "git", "describe", "--always", "--dirty", "--exclude=*")
	return m, nil
}

// firstLine runs a program and returns the first line of its output, or "" if it fails.
func firstLine(ctx context.Context, name string, args ...string) string {
	out, err := exec.CommandContext(ctx, name, args...).Output()
	if err != nil {
		return ""
	}
	line, _, _ := strings.Cut(string(out), "\n")
	return line
}

// field finds the first word in line that starts with prefix, and returns it without the prefix.
func field(line, prefix string) string {
	for word := range strings.FieldsSeq(line) {
		if rest, ok := strings.CutPrefix(word, prefix); ok {
			return rest
		}
	}
	return ""
}

// syncLatency measures fdatasync, which is a lower bound for the latency of a write.
func syncLatency(dir string) (p50, p99 time.Duration, err error) {
	name := filepath.Join(dir, "sync")
	f, err := os.Create(name)
	if err != nil {
		return 0, 0, err
	}
	defer os.Remove(name)
	defer f.Close()
	const times, size = 500, 4 << 10
	// Preallocate the file, as the stores do with their logs.
	if _, err := f.Write(make([]byte, times*size)); err != nil {
		return 0, 0, err
	}
	if err := f.Sync(); err != nil {
		return 0, 0, err
	}
	block, took := make([]byte, size), make([]time.Duration, times)
	for i := range took {
		startTime := time.Now()
		if _, err := f.WriteAt(block, int64(i*size)); err != nil {
			return 0, 0, err
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			return 0, 0, err
		}
		took[i] = time.Since(startTime)
	}
	slices.Sort(took)
	return took[times/2], took[times*99/100], nil
}
