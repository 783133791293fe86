package coordtest

// stepMerge merges g into its parent if its leader's map asks for that. Nodes do this without the coordinator.
func (g *group) stepMerge() {
	if g.retired || g.leader == nil || !g.quorumAlive() {
		return
	}
	m := g.leader.node.m
	i := int(g.key.partition) - m.Partitions
	if i < 0 || i >= len(m.Splits) || m.Splits[i].Merge <= g.declined {
		return
	}
	s := m.Splits[i]
	switch parent := g.c.groups[groupKey{g.key.clusterID, s.Parent}]; {
	case g.c.DeclinesMerges:
		g.declined = s.Merge
	case parent.retired || g.depth() > 0 || parent.depth() != s.Depth+1 || parent.splitting != nil:
		g.c.violate("partition %d is not the last child of partition %d, or has children", g.key.partition, s.Parent)
	case parent.leader != nil && parent.quorumAlive():
		g.retired = true
		parent.merge, parent.merges, parent.bytes = s.Merge, parent.merges+1, parent.bytes+g.bytes
	}
}

// depth returns the number of g's splits that are not merged.
func (g *group) depth() int { return len(g.splits) - g.merges }
