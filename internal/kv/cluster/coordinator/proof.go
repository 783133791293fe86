package coordinator

import (
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Check is the result of one named condition in a proof.
type Check struct {
	Name    string // the condition, such as HoldsNothing
	OK      bool
	Message string // the evidence, or what is missing
}

// Proven reports whether proof has at least one check and all of its checks passed.
func Proven(proof []Check) bool { return len(proof) > 0 && firstFailed(proof) == nil }

// Describe joins the messages of all checks.
func Describe(proof []Check) string {
	var seen []string
	for _, c := range proof {
		seen = append(seen, c.Message)
	}
	return strings.Join(seen, "; ")
}

// DescribeFailures joins the messages of the failed checks.
func DescribeFailures(proof []Check) string {
	var missing []string
	for _, c := range proof {
		if !c.OK {
			missing = append(missing, c.Message)
		}
	}
	return strings.Join(missing, "; ")
}

func firstFailed(proof []Check) *Check {
	for i := range proof {
		if !proof[i].OK {
			return &proof[i]
		}
	}
	return nil
}

// subject is the node that a proof is about.
type subject struct {
	*planner
	id   cluster.NodeID // empty if the node in the member slot is unknown
	slot string
	node *node // nil without a valid probe
}

// predicate is one named condition of a proof. Its check returns the evidence or what is missing.
type predicate struct {
	name  string
	check func(subject) (message string, ok bool)
}

// The predicates that make up each proof. They rely only on fresh probes and fail when the state is unknown.
//
// everyPartitionFull and notInAnyGroup suffice to remove a node. Every committed entry is on a majority of the voters
// that the confirmed leader reports. The node is not among those voters, all of them are active and caught up, and
// their number equals the replication factor. Every acknowledged write is therefore fully replicated without the node.
// hasNoReplicas confirms this from the node's own status.
var (
	// leftPredicates must hold to remove a leaving member from the map.
	leftPredicates = []predicate{respondsAsItself, hasCurrentMap, hasNoReplicas, notInAnyGroup, allVotersRespond, everyPartitionFull}
	// replacedPredicates must hold to remove a lost member from the map.
	replacedPredicates = []predicate{otherNodeResponds, notInAnyGroup, allVotersRespond, everyPartitionFull}
	// removalPredicates must hold to delete a member slot and its volume.
	removalPredicates = []predicate{
		slotUnwanted, respondsAsItself, notInMap, hasCurrentMap, hasNoReplicas, notInAnyGroup, allVotersRespond, everyPartitionFull,
		enoughMembersRemain,
	}
)

var slotUnwanted = predicate{"SeatUnwanted", func(s subject) (string, bool) {
	slot, named := s.memberSlots[s.slot]
	return s.slot + " is marked for removal", named && !slot.Wanted
}}

var respondsAsItself = predicate{"AnswersItself", func(s subject) (string, bool) {
	if s.node != nil {
		return fmt.Sprintf("%s responds as node %s", s.slot, s.node.status.Node.Short()), true
	}
	if d, rejected := s.rejected[s.slot]; rejected {
		return d.message, false
	}
	return fmt.Sprintf("%s does not respond as node %s", s.slot, s.id.Short()), false
}}

var otherNodeResponds = predicate{"AnsweredByAnother", func(s subject) (string, bool) {
	if other := s.byName[s.slot]; other != nil && s.nodes[s.id] == nil {
		return fmt.Sprintf("%s responds as node %s instead of %s", s.slot, other.status.Node.Short(), s.id.Short()), true
	}
	return fmt.Sprintf("no other node responds at %s instead of %s", s.slot, s.id.Short()), false
}}

var notInMap = predicate{"OffTheMap", func(s subject) (string, bool) {
	if s.node == nil || s.node.member == nil {
		return fmt.Sprintf("%s is not a member at epoch %d", s.slot, s.m.Epoch), s.node != nil
	}
	return fmt.Sprintf("%s is still a member (%s)", s.slot, s.node.member.State), false
}}

var hasCurrentMap = predicate{"HasCurrentMap", func(s subject) (string, bool) {
	switch {
	case s.node == nil:
		return fmt.Sprintf("the cluster map of %s is unknown", s.slot), false
	case s.node.status.ClusterID == "":
		return s.slot + " never belonged to a cluster", true
	case s.hasCurrentEpoch(s.node):
		return fmt.Sprintf("%s has the cluster map of epoch %d", s.slot, s.m.Epoch), true
	}
	return fmt.Sprintf("%s has the cluster map of epoch %d, not yet %d", s.slot, s.node.status.Epoch, s.m.Epoch), false
}}

var hasNoReplicas = predicate{"HoldsNothing", func(s subject) (string, bool) {
	if s.node == nil {
		return fmt.Sprintf("the replicas on %s are unknown", s.slot), false
	}
	if n := len(s.node.status.Replicas); n > 0 {
		return fmt.Sprintf("%s holds %d replicas", s.slot, n), false
	}
	return s.slot + " reports no replicas", true
}}

var notInAnyGroup = predicate{"OffTheGroups", func(s subject) (string, bool) {
	for _, g := range s.groups {
		if g.leader == nil {
			return fmt.Sprintf("the members of partition %d cannot be confirmed: it has no leader", g.partition), false
		}
		if s.id != "" && configIncludesNode(g.config, s.id) {
			return fmt.Sprintf("partition %d has a replica on %s", g.partition, s.slot), false
		}
	}
	for _, g := range s.pendingSplits {
		if g.splitApplied() {
			return fmt.Sprintf("partition %d was just created by a split", g.partition), false
		}
	}
	return fmt.Sprintf("no leader of the %d partitions depends on %s", len(s.groups), s.slot), true
}}

var everyPartitionFull = predicate{"EveryPartitionFull", func(s subject) (string, bool) {
	for _, g := range s.groups {
		if !g.fullyReplicated(s.m.ReplicationFactor) {
			return fmt.Sprintf("partition %d has fewer than %d in-sync replicas", g.partition, s.m.ReplicationFactor), false
		}
	}
	return fmt.Sprintf("every partition has %d in-sync replicas", s.m.ReplicationFactor), len(s.groups) > 0
}}

var allVotersRespond = predicate{"HoldersAnswer", func(s subject) (string, bool) {
	for _, g := range s.groups {
		if silent := g.unresponsiveVoter(); silent != nil {
			return fmt.Sprintf("%s holds partition %d and is not responding", s.displayName(silent.Node), g.partition), false
		}
	}
	return "every node that holds a partition responds", true
}}

var enoughMembersRemain = predicate{"EnoughStay", func(s subject) (string, bool) {
	stay := 0
	for _, member := range s.active {
		if s.memberSlots[member.Name].Wanted && s.nodes[member.ID] != nil {
			stay++
		}
	}
	return fmt.Sprintf("%d remaining members respond, and the replication factor is %d",
		stay, s.m.ReplicationFactor), stay >= s.m.ReplicationFactor
}}

// check evaluates a proof about a node.
func (p *planner) check(predicates []predicate, id cluster.NodeID, slot string) []Check {
	s := subject{planner: p, id: id, slot: slot, node: p.nodes[id]}
	proof := make([]Check, 0, len(predicates))
	for _, pr := range predicates {
		message, ok := pr.check(s)
		proof = append(proof, Check{pr.name, ok, message})
	}
	return proof
}

// planRemovals decides which unwanted member slots are safe to remove.
func (p *planner) planRemovals() {
	for _, slot := range p.spec.MemberSlots {
		if slot.Wanted {
			continue
		}
		var id cluster.NodeID
		if n := p.byName[slot.Name]; n != nil {
			id = n.status.Node
		}
		removal := Removal{MemberSlot: slot.Name, Node: id, Proof: p.check(removalPredicates, id, slot.Name)}
		if Proven(removal.Proof) {
			p.Removable = append(p.Removable, removal)
		} else {
			p.Kept = append(p.Kept, removal)
		}
	}
}

// orphanProof checks that r is not in its Raft group and that the group does not need it.
func orphanProof(p *planner, g *group, r replicaReport) []Check {
	if g.leader == nil {
		return []Check{{"LeaderProven", false, "the Raft group has no confirmed leader"}}
	}
	holdsData := r.State != cluster.ReplicaEmpty && r.State != cluster.ReplicaQuarantined
	return []Check{
		{"LeaderProven", true, fmt.Sprintf("%s leads in term %d", g.leader.node.slot.Name, g.leader.Term)},
		{
			"CurrentMap", p.hasCurrentEpoch(r.node) && p.hasCurrentEpoch(g.leader.node),
			fmt.Sprintf("its node and the leader must have the cluster map of epoch %d", p.m.Epoch),
		},
		{"NotJoint", !g.config.Joint(), "no membership change may be in progress"},
		{"NotInTheGroup", !g.inConfig(r), fmt.Sprintf("the leader's configuration does not include replica %d", r.ID)},
		{"NotNewer", r.Config.Index <= g.config.Index && r.CommitIndex <= g.leader.CommitIndex, "the leader must not be behind the replica"},
		{"IDIsPast", !holdsData || r.ID < g.config.NextReplicaID, fmt.Sprintf("the Raft group must have issued replica ID %d", r.ID)},
		{"GroupSound", !holdsData || g.isHealthy(), "every voter of the Raft group must respond and be in sync"},
	}
}
