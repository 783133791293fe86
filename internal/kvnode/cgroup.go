package kvnode

import (
	"errors"
	"io/fs"
	"path"
	"strconv"
	"strings"
)

// unlimited is far above any machine; cgroup v1 writes "no limit" as a number near
// the largest int64.
const unlimited = 1 << 60

// cgroupMemory returns the lowest memory limit, in bytes, of the process's cgroup and its ancestors, or 0 if none has a
// limit. A container sees only its own cgroup; for a systemd unit the limit is MemoryMax=. root is the file system
// root. See cgroups(7) and the kernel's Documentation/admin-guide/cgroup-v2.rst.
func cgroupMemory(root fs.FS) (uint64, error) {
	groups, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	hierarchies := []struct{ mount, file, own string }{
		{"sys/fs/cgroup", "memory.max", "/"}, // version 2
		{"sys/fs/cgroup/memory", "memory.limit_in_bytes", "/"},
	}
	// Each line is number:controllers:path; version 2 has number 0 and names no controllers.
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case len(fields) != 3:
		case fields[0] == "0":
			hierarchies[0].own = fields[2]
		case strings.Contains(","+fields[1]+",", ",memory,"):
			hierarchies[1].own = fields[2]
		}
	}
	lowest := uint64(unlimited)
	for _, h := range hierarchies {
		// A path that does not exist belongs to another namespace, but one of its ancestors may be ours.
		for group := path.Join("/", h.own); ; group = path.Dir(group) {
			limit, err := readLimit(root, path.Join(h.mount, group, h.file))
			if err != nil {
				return 0, err
			}
			lowest = min(lowest, limit)
			if group == "/" {
				break
			}
		}
	}
	if lowest == unlimited {
		return 0, nil
	}
	return lowest, nil
}

// readLimit returns the limit stored in a file, or unlimited if there is none.
func readLimit(root fs.FS, name string) (uint64, error) {
	b, err := fs.ReadFile(root, name)
	text := strings.TrimSpace(string(b))
	if errors.Is(err, fs.ErrNotExist) || err == nil && text == "max" {
		return unlimited, nil
	}
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(text, 10, 64)
}
