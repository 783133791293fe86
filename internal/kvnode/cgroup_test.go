package kvnode

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestCgroupMemoryUsesLowestAncestorLimit(t *testing.T) {
	const v1, v2 = "sys/fs/cgroup/memory/", "sys/fs/cgroup/"
	for name, c := range map[string]struct {
		files map[string]string
		want  uint64
	}{
		"no control groups": {nil, 0},
		"a container":       {map[string]string{"proc/self/cgroup": "0::/\n", v2 + "memory.max": "1000\n"}, 1000},
		"systemd unit": {map[string]string{"proc/self/cgroup": "0::/system.slice/kv.service\n",
			v2 + "system.slice/memory.max": "max\n", v2 + "system.slice/kv.service/memory.max": "2000\n"}, 2000},
		"slice with a lower limit": {map[string]string{"proc/self/cgroup": "0::/a.slice/kv.service\n",
			v2 + "a.slice/memory.max": "1500\n", v2 + "a.slice/kv.service/memory.max": "2000\n"}, 1500},
		"no limit": {map[string]string{"proc/self/cgroup": "0::/a\n", v2 + "a/memory.max": "max\n"}, 0},
		"version 1": {map[string]string{"proc/self/cgroup": "9:cpu,cpuacct:/x\n5:memory:/system.slice/kv.service\n0::/b\n",
			v1 + "memory.limit_in_bytes": "9223372036854771712\n", v1 + "system.slice/kv.service/memory.limit_in_bytes": "3000\n"}, 3000},
		"cgroup v1 container that sees the host's path": {map[string]string{"proc/self/cgroup": "5:memory:/docker/4711\n",
			v1 + "memory.limit_in_bytes": "4000\n"}, 4000},
		"path outside the namespace": {map[string]string{"proc/self/cgroup": "0::/../../x\n", v2 + "memory.max": "5000\n"}, 5000},
	} {
		root := fstest.MapFS{}
		for file, content := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(content)}
		}
		got, err := cgroupMemory(root)
		require.NoError(t, err, name)
		require.Equal(t, c.want, got, name)
	}
}
