//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

const cgroupRoot = "/sys/fs/cgroup"

// cgroup is a control group, with which the kernel limits a process as it does in a container. Creating one needs root.
type cgroup struct{ dir string }

// cgroupSetting is the value for a file of a cgroup.
type cgroupSetting struct{ file, value string }

// newMemoryCgroup creates a group without swap. The kernel kills a process that exceeds its limit.
func newMemoryCgroup(bytes int64) (*cgroup, error) {
	limit := fmt.Sprint(bytes)
	return newCgroup("memory",
		[]cgroupSetting{{"memory.limit_in_bytes", limit}, {"memory.memsw.limit_in_bytes", limit}},
		[]cgroupSetting{{"memory.max", limit}, {"memory.swap.max", "0"}})
}

// newCPUCgroup creates a group that gets the given CPU time in every period of 100 ms.
func newCPUCgroup(quota time.Duration) (*cgroup, error) {
	micros := fmt.Sprint(quota.Microseconds())
	return newCgroup("cpu", []cgroupSetting{{"cpu.cfs_quota_us", micros}}, []cgroupSetting{{"cpu.max", micros}})
}

// newCgroup creates a group with the settings for the machine's version of cgroups. The kernel may lack all but the first.
func newCgroup(controller string, version1, version2 []cgroupSetting) (*cgroup, error) {
	root, settings := cgroupRoot, version2
	if _, err := os.Stat(filepath.Join(cgroupRoot, controller, version1[0].file)); err == nil {
		root, settings = filepath.Join(cgroupRoot, controller), version1
	}
	dir, err := os.MkdirTemp(root, "ringkv-limits-")
	if err != nil {
		return nil, fmt.Errorf("create a cgroup: %w", err)
	}
	g := &cgroup{dir: dir}
	for i, s := range settings {
		name := filepath.Join(dir, s.file)
		_, err := os.Stat(name)
		if i > 0 && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := os.WriteFile(name, []byte(s.value), 0); err != nil {
			return nil, errors.Join(fmt.Errorf("limit the %s of a cgroup: %w", controller, err), g.remove())
		}
	}
	return g, nil
}

// add moves a running process into the group.
func (g *cgroup) add(pid int) error {
	return os.WriteFile(filepath.Join(g.dir, "cgroup.procs"), []byte(fmt.Sprint(pid)), 0)
}

func (g *cgroup) parent() *cgroup { return &cgroup{dir: filepath.Dir(g.dir)} }

// wrap returns a command that runs another in the group, from its first allocation on.
func (g *cgroup) wrap(args []string) []string {
	return append([]string{"sh", "-c", `echo 0 >"$0" && exec "$@"`, filepath.Join(g.dir, "cgroup.procs")}, args...)
}

// remove deletes the group, which must have no processes.
func (g *cgroup) remove() error { return os.Remove(g.dir) }
