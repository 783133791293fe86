//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// cgroup is a control group with a memory limit. The kernel kills a process that exceeds it, as in a container.
type cgroup struct{ dir string }

// newCgroup creates a group without swap. It needs root.
func newCgroup(bytes int64) (*cgroup, error) {
	g, root := &cgroup{}, "/sys/fs/cgroup"
	limits := [][2]string{{"memory.max", fmt.Sprint(bytes)}, {"memory.swap.max", "0"}}
	if _, err := os.Stat(root + "/memory/memory.limit_in_bytes"); err == nil {
		root += "/memory" // version 1
		limits = [][2]string{{"memory.limit_in_bytes", fmt.Sprint(bytes)}, {"memory.memsw.limit_in_bytes", fmt.Sprint(bytes)}}
	}
	var err error
	g.dir, err = os.MkdirTemp(root, "ringkv-limits-")
	if err != nil {
		return nil, fmt.Errorf("create a cgroup: %w", err)
	}
	for i, limit := range limits {
		name := filepath.Join(g.dir, limit[0])
		_, err := os.Stat(name)
		if i > 0 && errors.Is(err, fs.ErrNotExist) {
			continue // the kernel does not account for swap
		}
		if err := os.WriteFile(name, []byte(limit[1]), 0); err != nil {
			return nil, errors.Join(fmt.Errorf("limit the memory of a cgroup: %w", err), g.remove())
		}
	}
	return g, nil
}

// wrap returns a command that runs another in the group, from its first allocation on.
func (g *cgroup) wrap(args []string) []string {
	return append([]string{"sh", "-c", `echo 0 >"$0" && exec "$@"`, filepath.Join(g.dir, "cgroup.procs")}, args...)
}

// remove deletes the group, which must have no processes.
func (g *cgroup) remove() error { return os.Remove(g.dir) }
