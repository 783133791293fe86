package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// move brings one partition from its current configuration to its assigned nodes. The next step depends only on what
// the leader and the target report:
//
//	configuration                      target reports     step
//	no confirmed leader                                   wait
//	joint                                                 wait: Raft leaves it automatically
//	unwanted learner                                      ChangeConfig: remove it
//	broken learner                                        ChangeConfig: remove it
//	learner, lagging                                      wait
//	learner, caught up                                    ChangeConfig: promote it and remove one
//	                                                      unwanted voter, in one change
//	replica missing, broken voter on                      ChangeConfig: remove the voter, so that
//	the same node                                         it can be replaced
//	replica missing                    another replica    RemoveReplica, with proof (cleanup.go)
//	replica missing                    nothing            CreateReplica
//	replica missing                    the empty replica  ChangeConfig: add it as a learner
//	surplus voter                                         ChangeConfig: remove it
//
// Before a leader is removed, leadership is transferred to a remaining voter. If there is none, as when a partition's
// only replica moves, the learner is promoted first and the old leader is removed in the next change.
type move struct {
	*group
	p       *planner
	want    []cluster.NodeID // nodes that should hold a replica
	missing []cluster.NodeID // wanted nodes without a usable voter
	extra   []cluster.Replica
	cause   Cause
	started bool // a new replica has been created
}

// planMoves compares every group with the ring assignment and plans steps. Moves in progress advance first. New moves
// then start in order of urgency, up to MaxConcurrentMoves.
func (p *planner) planMoves() {
	assignment := p.assignment()
	var unknown []uint32
	for i, g := range p.groups {
		if g.config == nil {
			unknown = append(unknown, g.partition)
			p.moves = append(p.moves, nil)
			continue
		}
		var want []cluster.NodeID
		for _, id := range assignment[i] {
			want = append(want, cluster.NodeID(id))
		}
		p.moves = append(p.moves, p.newMove(g, want))
	}
	p.reportLeaderless()
	active := 0
	for _, mv := range p.moves {
		if mv == nil {
			continue
		}
		p.Remaining.Moves += len(mv.missing)
		p.Remaining.Cleanups += len(mv.extra)
		if len(mv.missing) > 0 {
			p.Remaining.Bytes += uint64(len(mv.missing)) * mv.bytes()
			p.Remaining.Copied += mv.copiedBytes()
			p.Remaining.ByCause[mv.cause] += len(mv.missing)
		}
		if mv.started && !mv.stalled() {
			active++
		}
		mv.advance()
	}
	p.Remaining.Active = p.startMoves(active, unknown)
	for _, message := range p.awaitingRoom {
		if p.Remaining.Active == 0 {
			p.block(ReasonNotEnoughRoom, "%s", message)
		} else {
			p.note("%s; it waits for other replicas to leave the node", message)
		}
	}
	if len(p.waits) > 0 && p.Remaining.Active == 0 && len(p.busy) == 0 {
		message := p.waits[0]
		if more := len(p.waits) - 1; more > 0 {
			message += fmt.Sprintf(" (and %d more waiting)", more)
		}
		p.block(ReasonWaiting, "%s", message)
	}
}

// startMoves starts new moves and returns the resulting number of active moves.
func (p *planner) startMoves(active int, unknown []uint32) int {
	p.incoming = p.incomingBytes()
	held, waiting := map[string]bool{}, p.waitingMoves()
	mayEvict := p.nextEvictingMove(waiting)
	for _, cause := range []Cause{CauseRepair, CauseReplication, CauseScaleIn, CauseBalance} {
		for _, mv := range waiting {
			if mv.cause != cause || p.busy[mv.partition] || mv.leader == nil {
				continue
			}
			urgent := cause == CauseRepair || cause == CauseReplication
			switch {
			case p.spec.Paused && !urgent:
				if !held["paused"] {
					held["paused"] = true
					p.block(ReasonPaused, "rebalancing is paused: %d replicas are waiting to move",
						p.Remaining.ByCause[CauseScaleIn]+p.Remaining.ByCause[CauseBalance])
				}
			case p.splitting && cause == CauseBalance, cause != CauseRepair && mv.awaitsSplit():
				if !held["splitting"] {
					held["splitting"] = true
					p.note("rebalancing starts after the partitions are split")
				}
			case len(unknown) > 0 && !urgent:
				if !held["unknown"] {
					held["unknown"] = true
					p.note("no moves start while the replica locations of partitions %s are unknown", formatList(unknown))
				}
			case active >= p.spec.MaxConcurrentMoves:
				return active
			case !urgent && mv.evicts() && (active > 0 || mv != mayEvict):
				p.wait("partition %d: the new replica on %s would evict keys, so other replicas move first",
					mv.partition, p.displayName(mv.target()))
			case mv.tryStart():
				active++
			}
		}
	}
	return active
}

func (p *planner) newMove(g *group, want []cluster.NodeID) *move {
	mv := &move{group: g, p: p, want: want}
	healthy, leaving := 0, false
	for _, r := range g.config.Voters {
		broken := g.brokenReason(r) != ""
		if !broken {
			healthy++
		}
		if !slices.Contains(want, r.Node) || broken && len(g.config.Voters) > len(want) {
			mv.extra = append(mv.extra, r)
		}
		if member := p.member[r.Node]; member != nil && member.State == cluster.MemberLeaving {
			leaving = true
		}
	}
	for _, id := range want {
		if voter := onNode(g.config.Voters, id); voter == nil || g.brokenReason(*voter) != "" {
			mv.missing = append(mv.missing, id)
		}
	}
	switch {
	case healthy < len(g.config.Voters) || p.halfRepaired(g):
		mv.cause = CauseRepair
	case healthy < len(want):
		mv.cause = CauseReplication
	case leaving:
		mv.cause = CauseScaleIn
	default:
		mv.cause = CauseBalance
	}
	mv.started = len(g.config.Learners) > 0
	for _, r := range g.reports {
		if r.State == cluster.ReplicaEmpty && r.ID >= g.config.NextReplicaID && slices.Contains(mv.missing, r.node.status.Node) {
			mv.started = true
		}
	}
	return mv
}

// copiedBytes returns how much of the partition's data its learners have.
func (mv *move) copiedBytes() (n uint64) {
	for _, r := range mv.reports {
		if findReplica(mv.config.Learners, r.ID) != nil && slices.Contains(mv.missing, r.node.status.Node) {
			if r.Loading {
				n += mv.bytes()
			} else {
				n += min(max(r.Received, r.Bytes), mv.bytes())
			}
		}
	}
	return n
}

// awaitsSplit reports whether the partition is about to be split into parts that need different nodes.
func (mv *move) awaitsSplit() bool {
	isBroken := func(r cluster.Replica) bool { return mv.brokenReason(r) != "" }
	return mv.straddles() && mv.p.canSplit() && !slices.ContainsFunc(mv.config.Voters, isBroken)
}

// stalled reports whether the move's learner is on an unresponsive node. A stalled move does not hold up other moves.
func (mv *move) stalled() bool {
	return len(mv.config.Learners) > 0 && !slices.ContainsFunc(mv.config.Learners, func(r cluster.Replica) bool {
		return mv.p.nodes[r.Node] != nil
	})
}

// halfRepaired reports whether a damaged replica has been removed from the group but not yet replaced.
func (p *planner) halfRepaired(g *group) bool {
	return len(g.config.Voters) < p.m.ReplicationFactor && slices.ContainsFunc(g.reports, func(r replicaReport) bool {
		return r.State == cluster.ReplicaQuarantined
	})
}

// advance plans the next step of a move in progress, if one is possible now.
func (mv *move) advance() {
	if mv.leader == nil || mv.config.Joint() {
		return
	}
	if len(mv.config.Learners) > 0 {
		mv.reconcileLearners()
		return
	}
	if mv.removeVoterBeforeReplacement() {
		return
	}
	if len(mv.missing) > 0 {
		if mv.started {
			mv.addLearner()
		}
		return
	}
	if len(mv.extra) > 0 && !mv.awaitsSplit() {
		mv.removeExtra()
	}
}

// reconcileLearners removes a broken or unwanted learner, or promotes one that has caught up.
func (mv *move) reconcileLearners() {
	for _, learner := range mv.config.Learners {
		broken := mv.brokenReason(learner)
		switch {
		case broken != "":
			mv.change(cluster.ChangeConfig{Remove: []uint64{learner.ID}}, fmt.Sprintf("the replica on %s is unusable: %s",
				mv.p.displayName(learner.Node), broken))
			return
		case !slices.Contains(mv.missing, learner.Node):
			mv.change(cluster.ChangeConfig{Remove: []uint64{learner.ID}}, fmt.Sprintf("the replica on %s is no longer needed",
				mv.p.displayName(learner.Node)))
			return
		}
	}
	for _, learner := range mv.config.Learners {
		if mv.inSync(learner.ID) {
			mv.promote(learner)
			return
		}
	}
	slot, state := mv.p.displayName(mv.config.Learners[0].Node), "is catching up"
	if mv.stalled() {
		state = "is not responding and has not caught up"
	} else if progress := mv.catchUpProgress(mv.config.Learners[0].ID); progress != "" {
		state += ": " + progress
	}
	mv.p.wait("partition %d: %s %s", mv.partition, slot, state)
}

// promote makes a caught-up learner a voter and, in the same change, removes the voter that it replaces.
func (mv *move) promote(learner cluster.Replica) {
	target := mv.p.displayName(learner.Node)
	voters := append(slices.Clone(mv.config.Voters), learner)
	old := mv.pickVoterToRemove(voters)
	if len(mv.config.Voters) < len(mv.want) && (old == nil || mv.brokenReason(*old) == "") {
		old = nil // the learner is an additional replica, not a replacement
	}
	if old == nil {
		mv.change(cluster.ChangeConfig{Promote: []uint64{learner.ID}}, fmt.Sprintf("%s has caught up", target))
		return
	}
	if reason := mv.unsafeToRemove(*old, voters); reason != "" {
		mv.p.wait("partition %d: %s has caught up; the replica on %s cannot be removed yet: %s",
			mv.partition, target, mv.p.displayName(old.Node), reason)
		return
	}
	if old.ID == mv.leader.ID {
		if mv.transferLeadership() {
			return
		}
		mv.change(cluster.ChangeConfig{Promote: []uint64{learner.ID}},
			fmt.Sprintf("%s has caught up and will take over from %s", target, mv.p.displayName(old.Node)))
		return
	}
	mv.change(cluster.ChangeConfig{Promote: []uint64{learner.ID}, Remove: []uint64{old.ID}}, fmt.Sprintf("%s has caught up and replaces %s",
		target, mv.p.displayName(old.Node)))
}

// removeExtra removes one surplus voter.
func (mv *move) removeExtra() {
	old := mv.pickVoterToRemove(mv.config.Voters)
	if old == nil {
		return
	}
	if reason := mv.unsafeToRemove(*old, mv.config.Voters); reason != "" {
		mv.p.wait("partition %d: the surplus replica on %s cannot be removed yet: %s", mv.partition, mv.p.displayName(old.Node), reason)
		return
	}
	if old.ID == mv.leader.ID {
		switch {
		case mv.transferLeadership():
		case slices.ContainsFunc(mv.config.Voters, mv.isWarmingUp):
			mv.p.note("partition %d: %s leads until clients can reach its successor", mv.partition, mv.p.displayName(old.Node))
		default:
			mv.p.wait("partition %d: no replica can take over leadership from %s yet", mv.partition, mv.p.displayName(old.Node))
		}
		return
	}
	mv.change(cluster.ChangeConfig{Remove: []uint64{old.ID}}, fmt.Sprintf("the replica on %s is surplus", mv.p.displayName(old.Node)))
}

// pickVoterToRemove chooses which unwanted voter to remove first. It prefers a broken voter, then the one whose removal
// leaves the best zone spread, then a follower.
func (mv *move) pickVoterToRemove(voters []cluster.Replica) *cluster.Replica {
	var worst *cluster.Replica
	better := func(a, b cluster.Replica) bool {
		if ab, bb := mv.brokenReason(a) != "", mv.brokenReason(b) != ""; ab != bb {
			return ab
		}
		if as, bs := mv.p.zoneSpread(without(voters, a.ID)), mv.p.zoneSpread(without(voters, b.ID)); as != bs {
			return as > bs
		}
		return a.ID != mv.leader.ID && b.ID == mv.leader.ID
	}
	for _, r := range mv.extraOrBroken() {
		if worst == nil || better(r, *worst) {
			worst = &r
		}
	}
	return worst
}

// extraOrBroken returns the voters that are candidates for removal because they are unwanted or broken.
func (mv *move) extraOrBroken() (out []cluster.Replica) {
	for _, r := range mv.config.Voters {
		if !slices.Contains(mv.want, r.Node) || mv.brokenReason(r) != "" {
			out = append(out, r)
		}
	}
	return out
}

// unsafeToRemove returns why old cannot be removed yet, or "". voters is the next configuration plus old. Any removal
// requires a majority of the other voters to be in sync; removing an in-sync replica requires all of them to be.
func (mv *move) unsafeToRemove(old cluster.Replica, voters []cluster.Replica) string {
	good, stay := 0, 0
	var bad []string
	for _, r := range voters {
		if r.ID == old.ID {
			continue
		}
		stay++
		if mv.inSync(r.ID) && mv.brokenReason(r) == "" {
			good++
		} else {
			bad = append(bad, mv.p.displayName(r.Node))
		}
	}
	switch {
	case good <= stay/2:
		return fmt.Sprintf("removing it would lose quorum, because the replica on %s is unhealthy", formatList(bad))
	case len(bad) > 0 && mv.inSync(old.ID) && mv.brokenReason(old) == "":
		return fmt.Sprintf("the replica on %s is unhealthy", formatList(bad))
	}
	return ""
}

// isBetterLeader prefers the node in the better condition, and then the one that leads fewer partitions.
func (mv *move) isBetterLeader(a, b cluster.NodeID) bool {
	byCondition := cmp.Compare(mv.p.nodes[a].status.Condition(), mv.p.nodes[b].status.Condition())
	return cmp.Or(byCondition, cmp.Compare(mv.p.leaderCount(a), mv.p.leaderCount(b))) < 0
}

// transferLeadership transfers leadership to the best of the eligible remaining voters. It reports whether there is one.
func (mv *move) transferLeadership() bool {
	var to *cluster.Replica
	for _, r := range mv.config.Voters {
		if r.ID == mv.leader.ID || !slices.Contains(mv.want, r.Node) || !mv.mayLead(r) || mv.isWarmingUp(r) {
			continue
		}
		if to == nil || mv.isBetterLeader(r.Node, to.Node) {
			to = &r
		}
	}
	if to == nil {
		return false
	}
	mv.p.leaderCount(to.Node) // initialize leaderCounts before incrementing it
	mv.p.leaderCounts[to.Node]++
	mv.p.partitionStep(mv.partition, Step{
		MemberSlot: mv.leader.node.slot.Name,
		Leader:     &cluster.TransferLeader{ClusterID: mv.p.m.ClusterID, Partition: mv.partition, To: to.ID},
		Note: fmt.Sprintf("%s transfers leadership to %s before its replica is removed",
			mv.leader.node.slot.Name, mv.p.displayName(to.Node)),
	})
	return true
}

// change plans a membership change on the leader, conditional on the configuration that this plan observed.
func (mv *move) change(c cluster.ChangeConfig, note string) {
	c.ClusterID, c.Partition, c.ExpectedIndex = mv.p.m.ClusterID, mv.partition, mv.config.Index
	mv.p.partitionStep(mv.partition, Step{MemberSlot: mv.leader.node.slot.Name, Change: &c, Note: note})
}

func without(list []cluster.Replica, id uint64) (nodes []cluster.NodeID) {
	for _, r := range list {
		if r.ID != id {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}
