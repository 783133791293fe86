package target

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// IndexBuild is a search index that is not complete on some nodes. Percent is the slowest node's progress.
type IndexBuild struct {
	cluster.IndexBuild
	Nodes []string `json:"nodes"`
}

// IndexBuilds returns the search indexes that nodes are building, and separately those that they lack the memory for.
func (o *Observation) IndexBuilds() (builds []IndexBuild) {
	for i := range o.Nodes {
		n := &o.Nodes[i]
		if n.Status == nil {
			continue
		}
		for _, own := range n.Status.Indexes.Builds {
			at := slices.IndexFunc(builds, func(b IndexBuild) bool {
				return b.Database == own.Database && b.Name == own.Name && b.LacksMemory == own.LacksMemory
			})
			if at < 0 {
				at, builds = len(builds), append(builds, IndexBuild{IndexBuild: own})
			}
			builds[at].Percent, builds[at].Nodes = min(builds[at].Percent, own.Percent), append(builds[at].Nodes, n.Name)
		}
	}
	return builds
}

// String describes the build in a line.
func (b IndexBuild) String() string {
	index, nodes := fmt.Sprintf("search index %q", b.Name), strings.Join(b.Nodes, ", ")
	if b.Database != 0 {
		index += fmt.Sprintf(" of database %d", b.Database)
	}
	if b.LacksMemory {
		return fmt.Sprintf("%s does not fit in the memory of %s", index, nodes)
	}
	return fmt.Sprintf("building %s: %d%% done on %s", index, b.Percent, nodes)
}
