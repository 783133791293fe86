package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// waitingMoves returns the moves that need a new replica. Neighboring partitions go to the same nodes, which would
// receive all their data before they give any away. So the nodes that are furthest below their final share come first.
func (p *planner) waitingMoves() (waiting []*move) {
	excess := map[cluster.NodeID]int{} // slots
	for _, mv := range p.moves {
		if mv == nil {
			continue
		}
		for _, r := range slices.Concat(mv.config.Voters, mv.config.Learners) {
			excess[r.Node] += mv.slots.Len()
		}
		for _, id := range mv.want {
			excess[id] -= mv.slots.Len()
		}
		if len(mv.missing) > 0 && !mv.started {
			waiting = append(waiting, mv)
		}
	}
	byExcess := func(a, b cluster.NodeID) int { return cmp.Compare(excess[a], excess[b]) }
	for _, mv := range waiting {
		slices.SortStableFunc(mv.missing, byExcess)
	}
	slices.SortStableFunc(waiting, func(a, b *move) int { return byExcess(a.missing[0], b.missing[0]) })
	return waiting
}

// tryStart plans the first step of the move, which creates an empty replica on the target node. It returns false if the
// move cannot start now.
func (mv *move) tryStart() bool {
	if mv.config.Joint() || len(mv.config.Learners) > 0 {
		return false
	}
	target := mv.target()
	name := mv.p.displayName(target)
	if voter := onNode(mv.config.Voters, target); voter != nil {
		return mv.removeBrokenVoter(*voter)
	}
	if reason := mv.delayReason(); reason != "" {
		mv.p.wait("partition %d: the new replica on %s is delayed: %s", mv.partition, name, reason)
		return false
	}
	n := mv.p.nodes[target]
	switch {
	case mv.p.isBeingReplaced(target):
		mv.p.wait("partition %d: the new replica on %s is waiting for the node's new volume", mv.partition, name)
		return false
	case n == nil:
		mv.p.wait("partition %d: the new replica on %s is delayed: the node is not responding", mv.partition, name)
		return false
	case !mv.p.hasCurrentEpoch(n) || !mv.p.hasCurrentEpoch(mv.leader.node):
		return false // they have not received the latest map yet
	case n.status.Draining:
		mv.p.wait("partition %d: the new replica on %s is delayed: the node is draining", mv.partition, name)
		return false
	}
	if mv.replicaOn(n) != nil {
		return false // the old replica must be deleted first; see planCleanups
	}
	if problem := capacityProblem(n.status, mv.bytes(), mv.retained(n)); problem != "" {
		message := fmt.Sprintf("partition %d (%s) needs a replica on %s: %s", mv.partition, units.Bytes(mv.bytes()), name, problem)
		if slices.ContainsFunc(mv.p.moves, func(other *move) bool { return other != nil && onNode(other.extra, target) != nil }) {
			mv.p.awaitingRoom = append(mv.p.awaitingRoom, message)
		} else {
			mv.p.block(ReasonNotEnoughRoom, "%s", message)
		}
		return false
	}
	mv.p.incoming[target] += mv.bytes()
	return mv.p.partitionStep(mv.partition, Step{
		MemberSlot: name,
		Create:     &cluster.CreateReplica{ClusterID: mv.p.m.ClusterID, Partition: mv.partition, ID: mv.nextID()},
		Note:       mv.stepNote(target),
	})
}

// target picks the node for the next missing replica, preferring one that can accept it now.
func (mv *move) target() cluster.NodeID {
	best := mv.missing[0]
	for _, id := range slices.Backward(mv.missing) {
		if n := mv.p.nodes[id]; n != nil && !n.status.Draining && !mv.p.isBeingReplaced(id) && !mv.isWorseTarget(n, mv.p.nodes[best]) {
			best = id
		}
	}
	return best
}

// isWorseTarget reports whether b, which may be nil, has more room for the replica than a.
func (mv *move) isWorseTarget(a, b *node) bool {
	return mv.pressure(a) > mv.pressure(b) && !b.status.Draining && !mv.p.isBeingReplaced(b.status.Node)
}

// removeBrokenVoter removes a broken voter whose replacement goes on the same node, since a node holds at most one
// replica of a partition. A broken replica protects no data, so this is safe as long as a majority of the other voters
// is in sync.
func (mv *move) removeBrokenVoter(voter cluster.Replica) bool {
	if reason := mv.unsafeToRemove(voter, mv.config.Voters); reason != "" {
		mv.p.block(ReasonReplicaRefused, "partition %d: the replica on %s must be replaced (%s), but cannot be yet: %s",
			mv.partition, mv.p.displayName(voter.Node), mv.brokenReason(voter), reason)
		return false
	}
	mv.change(cluster.ChangeConfig{Remove: []uint64{voter.ID}}, fmt.Sprintf("replacing the replica on %s: %s",
		mv.p.displayName(voter.Node), mv.brokenReason(voter)))
	return true
}

// delayReason returns why the move should not start yet, or "". Unless it is urgent, a move starts only if it could
// also finish.
func (mv *move) delayReason() string {
	if mv.cause == CauseRepair || mv.cause == CauseReplication {
		return ""
	}
	for _, r := range mv.config.Voters {
		if slices.Contains(mv.want, r.Node) && !mv.inSync(r.ID) {
			return fmt.Sprintf("the replica on %s is unhealthy", mv.p.displayName(r.Node))
		}
	}
	return ""
}

// addLearner adds the empty replica that was created on the target node to the Raft group as a learner.
func (mv *move) addLearner() {
	for _, id := range mv.missing {
		n := mv.p.nodes[id]
		if n == nil || onNode(mv.config.Voters, id) != nil {
			continue
		}
		if r := mv.replicaOn(n); r != nil && r.State == cluster.ReplicaEmpty && r.ID >= mv.config.NextReplicaID {
			mv.change(cluster.ChangeConfig{AddLearners: []cluster.Replica{{ID: r.ID, Node: id}}}, mv.stepNote(id))
			return
		}
	}
}

func (mv *move) stepNote(target cluster.NodeID) string {
	name := mv.p.displayName(target)
	switch mv.cause {
	case CauseRepair:
		return fmt.Sprintf("%s gets a replica to replace a lost one", name)
	case CauseReplication:
		return fmt.Sprintf("%s gets an additional replica: the replication factor is %d", name, mv.p.m.ReplicationFactor)
	case CauseScaleIn:
		return fmt.Sprintf("%s takes over from a leaving node", name)
	}
	return fmt.Sprintf("%s gets its share of replicas", name)
}
