package coordtest

import (
	"context"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// split is a log entry that moves some of a group's hash slots to a new group.
type split struct {
	into  uint32
	at    int
	index uint64
}

// SplitPartition implements cluster.Admin.
func (a *admin) SplitPartition(ctx context.Context, q cluster.SplitPartition) error {
	return a.invoke(ctx, "SplitPartition", func(n *node) error {
		g, err := n.ledGroup(q.ClusterID, q.Partition)
		if err != nil {
			return err
		}
		c := g.config()
		switch {
		case n.c.groups[groupKey{q.ClusterID, q.Into}] != nil || g.splitting != nil && g.splitting.into == q.Into:
			return nil // already done or in progress
		case q.Extent != g.shapes[len(g.shapes)-1].extent || !g.slots().CanCut(q.At) || int(q.Into) >= n.m.Count():
			return cluster.ErrInvalid
		case g.splitting != nil || g.pending() || c.Joint() || len(c.Learners) > 0:
			return cluster.ErrConflict
		}
		n.c.checkSplit(g, q.Into)
		g.last++
		g.leader.match = g.last
		g.splitting = &split{q.Into, q.At, g.last}
		return nil
	})
}

// checkSplit checks that the map of every live voter includes the child partition.
func (c *Cluster) checkSplit(g *group, into uint32) {
	for _, r := range g.replicas {
		if r.alive() && isVoter(g.config(), r) && int(into) >= r.node.m.Count() {
			c.violate("partition %d is split into a child that %s does not know", g.key.partition, r.node.name)
		}
	}
}

// committedSplit is a split whose log entry is committed.
type committedSplit struct {
	index  uint64
	child  *group
	voters []cluster.Replica
}

// split creates the child group.
func (g *group) split() {
	c := clone(*g.config())
	c.Index = 1
	lower, upper := g.slots().Cut(g.splitting.at)
	child := &group{
		c: g.c, key: groupKey{g.key.clusterID, g.splitting.into}, last: 1, committed: 1, term: g.term,
		history: []cluster.Config{c}, bytes: g.bytes * uint64(upper.Len()) / uint64(g.slots().Len()),
		shapes: []shape{{slots: upper, extent: ring.ChildExtent(upper)}},
	}
	if g.c.groups[child.key] != nil {
		g.c.violate("partition %d was created twice", child.key.partition)
	}
	g.c.groups[child.key] = child
	g.bytes -= child.bytes
	g.splits = append(g.splits, committedSplit{g.splitting.index, child, c.Voters})
	g.resize(lower, g.splitting.index, g.shapes[len(g.shapes)-1].merge)
	g.splitting = nil
	for _, r := range g.replicas {
		if r.alive() && isMember(g.config(), r) {
			r.applySplits()
		}
	}
	child.leader = child.find(g.leader.name())
}

// applySplits creates the node's replicas of child groups, unless a snapshot skipped the split entries.
func (r *replica) applySplits() {
	for r.splits < len(r.g.splits) && r.g.splits[r.splits].index <= r.match {
		b := r.g.splits[r.splits]
		r.splits++
		p := b.child.key.partition
		if !r.snapshot && slices.Contains(b.voters, r.name()) && r.node.replicas[p] == nil && r.id >= r.node.tombstones[p] {
			r.node.put(&replica{g: b.child, id: r.id, node: r.node, state: cluster.ReplicaRunning, match: 1, term: r.term})
		}
	}
}

// shape is the state of a group's slots from a log index on.
type shape struct {
	index  uint64
	slots  ring.Range
	extent ring.Extent
	merge  uint64 // the last in which it has absorbed another group
}

func (g *group) slots() ring.Range { return g.shapes[len(g.shapes)-1].slots }

func (g *group) resize(slots ring.Range, index, merge uint64) {
	last := g.shapes[len(g.shapes)-1]
	g.shapes = append(g.shapes, shape{index, slots, last.extent.Resized(last.slots, slots), merge})
}

// shape returns the shape of the group as far as the replica has its log.
func (r *replica) shape() shape {
	i := len(r.g.shapes) - 1
	for i > 0 && r.g.shapes[i].index > r.match {
		i--
	}
	return r.g.shapes[i]
}
