package coordinator

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// planCleanups deletes replicas that are no longer in their Raft groups. Each deletion requires a proof.
func (p *planner) planCleanups() {
	for i, g := range p.groups {
		if g.config == nil {
			continue
		}
		for _, r := range g.config.Outgoing {
			if !slices.Contains(g.config.Voters, r) {
				p.Remaining.Cleanups++ // leaving the group now; will be deleted afterwards
			}
		}
		for _, r := range g.reports {
			if g.inConfig(r) || p.isPendingLearner(p.moves[i], g, r) {
				continue
			}
			p.Remaining.Cleanups++
			proof := orphanProof(p, g, r)
			if failed := firstFailed(proof); failed != nil {
				p.note("partition %d: the old replica on %s cannot be deleted yet: %s", g.partition, r.node.slot.Name, failed.Message)
				continue
			}
			p.partitionStep(g.partition, Step{
				MemberSlot: r.node.slot.Name,
				Remove:     &cluster.RemoveReplica{ClusterID: p.m.ClusterID, Partition: g.partition, ID: r.ID, ConfIndex: g.config.Index},
				Note:       fmt.Sprintf("replica %d on %s is no longer in the Raft group", r.ID, r.node.slot.Name),
				Proof:      proof,
			})
		}
	}
}

// refusedRemovals says why nodes have kept replicas that they were asked to delete. After a large split, that can last for minutes.
func refusedRemovals(done []StepResult) (notes []string) {
	for _, s := range done {
		if s.Step.Remove != nil && errors.Is(s.Err, cluster.ErrConflict) {
			notes = append(notes, fmt.Sprintf("%s cannot delete an old replica yet: %v", s.Step.MemberSlot, s.Err))
		}
	}
	return notes
}

// isPendingLearner reports whether r is an empty replica that the next step will add to its group.
func (p *planner) isPendingLearner(mv *move, g *group, r replicaReport) bool {
	if r.State != cluster.ReplicaEmpty || r.ID < g.config.NextReplicaID || mv == nil {
		return false
	}
	for _, id := range mv.missing {
		if id == r.node.status.Node {
			return true
		}
	}
	return false
}
