package target

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// Lacking says in a sentence why not every partition has all its copies in order;
// empty if every one has. The copies on the node except do not matter: it is for
// whoever wants to take that node away.
func (o *Observation) Lacking(except string) string {
	lacks := map[string]int{} // partitions, by what is wrong with them
	for _, p := range o.Partitions() {
		if why := o.lack(&p, except); why != "" {
			lacks[why]++
		}
	}
	if len(lacks) == 0 {
		return ""
	}
	// What most partitions suffer from explains the most.
	worst := slices.MaxFunc(slices.Sorted(maps.Keys(lacks)), func(a, b string) int { return cmp.Compare(lacks[a], lacks[b]) })
	if lacks[worst] == 1 {
		return "1 partition is degraded: " + worst
	}
	return fmt.Sprintf("%d partitions are degraded: %s", lacks[worst], worst)
}

const nobodyLeads = "no leader"

// lack is the first thing that is wrong with a partition: nobodyLeads only if nothing
// else is.
func (o *Observation) lack(p *Partition, except string) string {
	voters := 0
	for _, c := range p.Copies {
		switch {
		case c.Node == except:
		case c.Learner || c.Catching:
			return "the replica on " + c.Node + " is still catching up"
		case !c.Answers:
			return "the replica on " + c.Node + " is missing because " + o.absence(c.Node)
		case c.Refused != "":
			return "the replica on " + c.Node + " is damaged"
		case c.Behind > coordinator.DefaultCatchUpLag:
			return "the replica on " + c.Node + " is lagging"
		}
		if !c.Learner {
			voters++
		}
	}
	switch wanted := o.ReplicationFactor(); {
	case voters < wanted:
		return fmt.Sprintf("only %d of %d replicas exist", voters, wanted)
	case p.Leader == nil:
		return nobodyLeads
	}
	return ""
}

// absence says why a node's copies do not answer.
func (o *Observation) absence(node string) string {
	switch n := o.Node(node); {
	case n == nil:
		return "that node no longer exists"
	case n.Up():
		return "that node does not have it yet"
	case n.Err != nil:
		return "that node is down: " + n.Err.Error()
	}
	return "that node is down"
}

// Beside returns how many copies the worst off of the node's partitions has on other
// nodes; what it holds is lost with the node if that is 0, and cannot be written
// without it if that is 1. A node without copies is not needed at all: the result is
// then the replication factor.
func (o *Observation) Beside(node string) int {
	fewest := o.ReplicationFactor()
	for _, p := range o.Partitions() {
		others := slices.DeleteFunc(slices.Clone(p.Copies), func(c Copy) bool { return c.Node == node || c.Learner })
		if len(others) < len(p.Copies) {
			fewest = min(fewest, len(others))
		}
	}
	return fewest
}

// IDOf returns the ID of the node of that name, by its own word or else by the record;
// empty if nobody knows it.
func (o *Observation) IDOf(node string) cluster.NodeID {
	if n := o.Node(node); n != nil && n.Status != nil {
		return n.Status.Node
	}
	if o.Record != nil && o.Record.Map != nil {
		for _, m := range o.Record.Map.Members {
			if m.Name == node && m.State != cluster.MemberLost {
				return m.ID
			}
		}
	}
	return ""
}
