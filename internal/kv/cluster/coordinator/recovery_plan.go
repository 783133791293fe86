package coordinator

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// RecoveryPlan describes how a cluster would continue from the surviving replicas of the partitions that have lost their quorum.
type RecoveryPlan struct {
	// ID is a digest of the plan; see Spec.ConfirmedRecovery. It covers the ends of the survivors' logs, which stay the same only for
	// as long as the partitions have no leader. A confirmation therefore never applies to a later outage.
	ID string `json:"id"`
	// Abandoned lists the members that the cluster would continue without: all that are lost or do not respond.
	Abandoned []cluster.Member `json:"abandoned,omitempty"`
	Survivors []Survivor       `json:"survivors"`
}

// Survivor is the replica from which a partition would continue.
type Survivor struct {
	MemberSlot string                `json:"node"`
	Replica    cluster.ReplicaStatus `json:"replica"`
}

// ErrHasQuorum means that there is nothing to recover.
var ErrHasQuorum = errors.New("no partition has lost its quorum")

// PlanRecovery returns the recovery that the coordinator would carry out if it were confirmed, ErrHasQuorum, or the reason why the
// cluster cannot be recovered. Of in.Spec, it needs only MemberSlots.
func PlanRecovery(in Input) (*RecoveryPlan, error) { return newView(in).planRecovery() }

func (v *view) planRecovery() (*RecoveryPlan, error) {
	switch {
	case v.m == nil || !v.initialized():
		return nil, errors.New("the cluster has not been created yet")
	case v.staleRecord():
		return nil, errors.New("the cluster record is older than the nodes' cluster map: restore its latest copy first")
	}
	plan := &RecoveryPlan{}
	if err := v.chooseSurvivors(plan); err != nil {
		return nil, err
	}
	for _, member := range v.m.Members {
		switch n := v.nodes[member.ID]; {
		case n != nil && n.status.BatchFormat < formats.Minimum:
			return nil, fmt.Errorf("%s runs a version that would let an abandoned node return: upgrade it first", member.Name)
		case n != nil || v.m.IsAbandoned(member.ID):
		case v.connectedTo(member) != nil:
			return nil, fmt.Errorf("%s does not respond, but is still connected to %s: stop it, or make it reachable",
				member.Name, v.connectedTo(member).slot.Name)
		default:
			plan.Abandoned = append(plan.Abandoned, member)
		}
	}
	plan.ID = plan.digest(v.m.ClusterID)
	return plan, nil
}

// chooseSurvivors fills in plan.Survivors. A partition without a survivor fails the whole plan, because the nodes that it would
// abandon have that partition's only replicas.
func (v *view) chooseSurvivors(plan *RecoveryPlan) error {
	var without []uint32
	for _, g := range v.groups {
		if g.available || g.hasLiveQuorum() {
			continue
		}
		switch r := g.mostAdvanced(); {
		case r == nil:
			without = append(without, g.partition)
		case r.Unsupported != "":
			return fmt.Errorf("%s runs a version that is too old for its replica of partition %d: upgrade it", r.node.slot.Name, g.partition)
		default:
			plan.Survivors = append(plan.Survivors, Survivor{r.node.slot.Name, *r.ReplicaStatus})
		}
	}
	switch {
	case len(without) > 0:
		return fmt.Errorf("no responding node has a usable replica of %s: bring back a node that has one, or restore a backup",
			formatPartitions(without))
	case len(plan.Survivors) == 0:
		return ErrHasQuorum
	}
	return nil
}

// hasLiveQuorum reports whether enough voters respond to elect a leader.
func (g *group) hasLiveQuorum() bool {
	isMajority := func(voters []cluster.Replica) bool {
		live := 0
		for _, r := range voters {
			if g.v.nodes[r.Node] != nil && g.brokenReason(r) == "" {
				live++
			}
		}
		return live > len(voters)/2
	}
	return g.config != nil && isMajority(g.config.Voters) && (!g.config.Joint() || isMajority(g.config.Outgoing))
}

// mostAdvanced returns the replica that an election would prefer, or nil if no replica has the partition's data. Its log has every
// committed entry that any responding replica has.
func (g *group) mostAdvanced() (best *replicaReport) {
	for i, r := range g.reports {
		if r.State != cluster.ReplicaRunning || !g.hasCurrentSlots(r) {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(r.LastTerm, best.LastTerm), cmp.Compare(r.LastIndex, best.LastIndex)) > 0 {
			best = &g.reports[i]
		}
	}
	return best
}

// hasCurrentSlots reports whether r has applied the partition's splits and merges. Otherwise some slots would have two owners or none.
func (g *group) hasCurrentSlots(r replicaReport) bool {
	return !slices.ContainsFunc(g.v.groups, func(child *group) bool { return child.parent == g && !child.isSplitOffIn(r.ReplicaStatus) }) &&
		!slices.ContainsFunc(g.v.merged, func(child *group) bool {
			return child.merge().Into == g.partition && r.Merge < child.merge().Number
		})
}

// connectedTo returns a responding member that has a connection with the given one, or nil.
func (v *view) connectedTo(member cluster.Member) *node {
	for _, n := range v.sortedNodes() {
		reportsLinks := n.member != nil && v.hasCurrentEpoch(n) && member.State != cluster.MemberLost
		isCutOff := func(u cluster.UnreachablePeer) bool { return u.Node == member.ID && u.Relay == "" }
		if reportsLinks && !slices.ContainsFunc(n.status.Unreachable, isCutOff) {
			return n
		}
	}
	return nil
}

func (plan *RecoveryPlan) digest(clusterID string) string {
	h := sha256.New()
	fmt.Fprintln(h, clusterID)
	for _, member := range plan.Abandoned {
		fmt.Fprintln(h, member.ID)
	}
	for _, s := range plan.Survivors {
		r := &s.Replica
		fmt.Fprintln(h, r.Partition, r.ID, r.Config.Index, r.LastTerm, r.LastIndex)
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}
