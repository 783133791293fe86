package coordtest

import "github.com/ringkv/ringkv/internal/kv/cluster/ring"

// stepMerge merges g into its parent if its leader's map asks for that. Nodes do this without the coordinator.
func (g *group) stepMerge() {
	if g.retired || g.leader == nil || !g.quorumAlive() {
		return
	}
	merge := g.leader.node.m.MergeOf(g.key.partition)
	if merge.Number <= g.declined {
		return
	}
	switch parent := g.c.groups[groupKey{g.key.clusterID, merge.Into}]; {
	case g.c.DeclinesMerges:
		g.declined = merge.Number
	case parent.retired || parent.slots().End != g.slots().First || parent.splitting != nil || g.splitting != nil:
		g.c.violate("partition %d does not follow partition %d, or one of them is being split", g.key.partition, merge.Into)
	case parent.leader != nil && parent.quorumAlive():
		g.retired, parent.bytes = true, parent.bytes+g.bytes
		parent.resize(ring.Range{First: parent.slots().First, End: g.slots().End}, parent.committed, merge.Number)
	}
}
