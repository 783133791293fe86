package indexes

import (
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/search/arguments"
)

// lacksMemoryProblem names no index, because users who may not list indexes see it too.
const lacksMemoryProblem = "a search index does not fit in memory, so its queries fail on this node: add memory or nodes, delete keys, " +
	"or drop the index, which the status command names"

// AddNodeStatus adds the state of the node's indexes to its status.
func (s *Service) AddNodeStatus(status *cluster.NodeStatus) {
	status.Indexes = s.local.status()
	if slices.ContainsFunc(status.Indexes.Builds, func(b cluster.IndexBuild) bool { return b.LacksMemory }) {
		status.Problems = append(status.Problems, lacksMemoryProblem)
	}
}

func (l *localIndexes) status() cluster.IndexesStatus {
	byDefinition := map[string][]*localIndex{}
	for _, x := range *l.defined.Load() {
		byDefinition[x.definition.Encoded()] = append(byDefinition[x.definition.Encoded()], x)
	}
	status := cluster.IndexesStatus{Count: len(byDefinition)}
	for _, parts := range byDefinition {
		d, progress := parts[0].definition, 0.0
		build := cluster.IndexBuild{Database: d.Database, Name: arguments.Shown(d.Name)}
		for _, x := range parts {
			progress += x.Progress()
			build.LacksMemory = build.LacksMemory || x.build.shortage.Load() != nil
		}
		if build.Percent = int(100 * progress / float64(len(parts))); build.Percent < 100 {
			status.Builds = append(status.Builds, build)
		}
	}
	slices.SortFunc(status.Builds, func(a, b cluster.IndexBuild) int {
		return cmp.Or(cmp.Compare(a.Database, b.Database), cmp.Compare(a.Name, b.Name))
	})
	return status
}
