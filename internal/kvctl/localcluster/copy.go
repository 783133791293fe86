package localcluster

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// A copy of a cluster's directory has two files that lead to the original: control.json if that was running, and, for external nodes,
// their addresses in cluster.json.

// isCopiedTo reports whether dir has a copy of the control file of a cluster that runs in another directory.
func (info *controlInfo) isCopiedTo(dir string) bool {
	stat := func(dir string) fs.FileInfo {
		found, _ := os.Stat(filepath.Join(dir, lockFile))
		return found
	}
	own, original := stat(dir), stat(info.Dir)
	return info.Dir != "" && own != nil && original != nil && !os.SameFile(own, original)
}

// followSeeds gives the members the addresses of the seeds if those name every member, each at a new address. It reports whether they
// do. Other seeds are left over from the time when the cluster was created.
func (d *desiredState) followSeeds(seeds []NewNode) bool {
	moved := slices.Clone(d.Members)
	for i := range moved {
		seed := slices.IndexFunc(seeds, func(s NewNode) bool { return s.Name == moved[i].Name })
		if seed < 0 || seeds[seed].Address == moved[i].Peer {
			return false
		}
		moved[i].Peer = seeds[seed].Address
	}
	d.Members = moved
	return true
}
