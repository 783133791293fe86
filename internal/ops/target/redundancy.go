package target

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// DegradedReason explains why some partitions are not fully replicated, or returns "" if all are. It ignores the
// replicas on the node named except, so that callers can check whether that node is safe to remove.
func (o *Observation) DegradedReason(except string) string {
	counts := map[string]int{} // number of partitions per problem
	for _, p := range o.Partitions() {
		if why := o.partitionProblem(&p, except); why != "" {
			counts[why]++
		}
	}
	if len(counts) == 0 {
		return ""
	}
	// Report the problem that affects the most partitions.
	worst := slices.MaxFunc(slices.Sorted(maps.Keys(counts)), func(a, b string) int { return cmp.Compare(counts[a], counts[b]) })
	if counts[worst] == 1 {
		return "1 partition is degraded: " + worst
	}
	return fmt.Sprintf("%d partitions are degraded: %s", counts[worst], worst)
}

const reasonNoLeader = "no leader"

// partitionProblem returns the first problem of p, or "". It returns reasonNoLeader only if there is no other problem.
func (o *Observation) partitionProblem(p *Partition, except string) string {
	voters := 0
	for _, c := range p.Replicas {
		switch {
		case c.Node == except:
		case c.Learner || c.ReceivingSnapshot:
			return "the replica on " + c.Node + " is still catching up"
		case !c.Responding:
			return "the replica on " + c.Node + " is missing because " + o.missingReason(c.Node)
		case c.QuarantineReason != "":
			return "the replica on " + c.Node + " is damaged"
		case c.Lag > coordinator.DefaultCatchUpLag:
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
		return reasonNoLeader
	}
	return ""
}

// missingReason explains why a node's replicas are not responding.
func (o *Observation) missingReason(node string) string {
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

// HasQuorumWithout reports whether each partition of a node has a majority of its replicas in sync on other nodes. All partitions need
// a leader, because only a leader knows where its replicas are.
func (o *Observation) HasQuorumWithout(node string) bool {
	partitions := o.Partitions()
	for _, p := range partitions {
		voters, inSync := 0, 0
		for _, c := range p.Replicas {
			if c.Learner {
				continue
			}
			voters++
			if c.Node != node && c.Responding && !c.ReceivingSnapshot && c.QuarantineReason == "" && c.Lag <= coordinator.DefaultCatchUpLag {
				inSync++
			}
		}
		isHere := slices.ContainsFunc(p.Replicas, func(c Replica) bool { return c.Node == node })
		if p.Leader == nil || (isHere && inSync <= voters/2) {
			return false
		}
	}
	return len(partitions) > 0
}

// MinOtherReplicas returns the smallest number of voters on other nodes among the partitions that node holds. If it is
// 0, losing the node loses data; if it is 1, writes block without the node. For a node without replicas, it returns the
// replication factor.
func (o *Observation) MinOtherReplicas(node string) int {
	fewest := o.ReplicationFactor()
	for _, p := range o.Partitions() {
		others := slices.DeleteFunc(slices.Clone(p.Replicas), func(c Replica) bool { return c.Node == node || c.Learner })
		if len(others) < len(p.Replicas) {
			fewest = min(fewest, len(others))
		}
	}
	return fewest
}

// IDOf returns the ID of the named node from its status or else from the record, or "" if it is unknown.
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
