package coordinator

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// group is the observed state of one partition's Raft group.
type group struct {
	v         *view
	partition uint32
	slots     ring.Range
	extent    ring.Extent
	parent    *group // the group this one was split from; nil for an initial partition
	// isNextSplit is set for the child of a pending split that can be its parent's next.
	isNextSplit   bool
	before, after *group          // the existing groups with the adjacent slots, or nil
	reports       []replicaReport // replicas on nodes with a valid probe, sorted by member slot
	// leader is the confirmed leader: a quorum has responded to it within an election timeout, and no replica claims
	// leadership in a later term. It is nil if unknown.
	leader *replicaReport
	// config is the leader's configuration. Without a leader, it is the newest one that any replica reports, and must
	// not be used as proof. It is nil if unknown.
	config   *cluster.Config
	progress map[uint64]cluster.Progress // as reported by the leader; nil without one
	// available is true if some replica claims leadership with a quorum. This is weaker than a confirmed leader,
	// because probes taken at slightly different times can disagree during a membership change.
	available            bool
	fullyReplicatedCache map[int]bool // keyed by replication factor
}

type replicaReport struct {
	node *node
	*cluster.ReplicaStatus
}

// resolveLeaderAndConfig derives the leader and the configuration from the reports.
func (g *group) resolveLeaderAndConfig() {
	g.findLeader()
	if g.leader != nil {
		g.config = &g.leader.Config
		g.progress = map[uint64]cluster.Progress{}
		for _, p := range g.leader.Progress {
			g.progress[p.ID] = p
		}
		return
	}
	for _, r := range g.reports {
		if r.State == cluster.ReplicaRunning && len(r.Config.Voters) > 0 && (g.config == nil || r.Config.Index > g.config.Index) {
			g.config = &r.Config
		}
	}
}

// configMayLag reports whether a replica may be about to report a later configuration. Until then, voters that have since been replaced
// look lost.
func (g *group) configMayLag() bool {
	return slices.ContainsFunc(g.reports, func(r replicaReport) bool { return r.ConfigMayLag || r.Loading })
}

// replicaOn returns the status of the partition's replica on n, or nil.
func (g *group) replicaOn(n *node) *cluster.ReplicaStatus {
	for _, r := range g.reports {
		if r.node == n {
			return r.ReplicaStatus
		}
	}
	return nil
}

// findLeader sets leader to the replica that claims leadership in the highest term, provided that it has a quorum and
// no other report contradicts it.
func (g *group) findLeader() {
	var claim *replicaReport
	for i, r := range g.reports {
		if r.State != cluster.ReplicaRunning || r.Role != cluster.RoleLeader {
			continue
		}
		g.available = g.available || len(r.Progress) > 0
		if claim == nil || r.Term > claim.Term {
			claim = &g.reports[i]
		}
	}
	if claim == nil || len(claim.Progress) == 0 {
		return
	}
	for _, r := range g.reports {
		if r.ID == claim.ID {
			continue
		}
		if r.Term == claim.Term && r.Role == cluster.RoleLeader {
			return // two leaders in one term: one report is wrong
		}
		if r.State == cluster.ReplicaRunning && r.Config.Index > claim.Config.Index {
			return // another replica applied a later change, so the leader's report is stale
		}
	}
	if findReplica(claim.Config.Voters, claim.ID) == nil && findReplica(claim.Config.Outgoing, claim.ID) == nil {
		return // a leader that is not a voter is about to step down
	}
	g.leader = claim
}

// evictable returns the part of bytes that can be evicted to make room on a node. It is 0 if the partition alone exceeds the
// node's limit, because a new replica loads all of it first. On a node with tiering, it is the part that can stay on the volume.
func (g *group) evictable(on *node) uint64 {
	if on != nil && on.status.HasTiering() {
		return g.bytes() - g.memoryOn(on)
	}
	if on == nil || g.bytes() > on.status.MemoryLimit {
		return 0
	}
	return g.evictableBytes()
}

// indexBytes returns the memory of a replica's search indexes.
func (g *group) indexBytes() uint64 {
	if g.leader == nil {
		return 0
	}
	return g.leader.IndexBytes
}

// retained returns the memory of a replica and its search indexes that a node can free neither by eviction nor by tiering.
func (g *group) retained(on *node) uint64 {
	memory := g.bytes() - g.evictable(on) + g.indexBytes()
	if g.leader != nil {
		memory -= g.leader.EvictableIndexBytes()
	}
	return memory
}

// evictableBytes returns how much of the partition an eviction policy covers.
func (g *group) evictableBytes() uint64 {
	if g.leader == nil {
		return 0
	}
	return min(g.leader.Evictable, g.leader.Bytes)
}

// bytes returns the partition's data size as reported by the leader or, without a leader, the largest size reported.
func (g *group) bytes() (n uint64) {
	if g.leader != nil {
		return g.leader.Bytes
	}
	for _, r := range g.reports {
		n = max(n, r.Bytes)
	}
	return n
}

// memoryOn estimates the memory that a replica needs on a node.
func (g *group) memoryOn(n *node) uint64 {
	if g.leader == nil || !n.status.HasTiering() {
		return g.bytes()
	}
	return min(cluster.TieredMemory(g.leader.Keys, g.leader.Bytes), g.leader.Bytes)
}

// coldWeight is how many cold bytes count as one towards Limits.LargePartition, because they cost no memory and are not in local snapshots.
const coldWeight = 8

// weight returns the size that decides whether the partition is large.
func (g *group) weight() uint64 {
	if g.leader == nil {
		return g.bytes()
	}
	return max(g.leader.Bytes-min(g.leader.Cold, g.leader.Bytes), g.leader.Bytes/coldWeight)
}

// inSync reports whether the leader sees the replica as active and caught up, and the replica does not contradict that.
func (g *group) inSync(id uint64) bool {
	if own := g.report(id); own != nil && own.IsCatchingUp() {
		return false
	}
	if g.hasHungDisk(id) {
		return false
	}
	p, ok := g.progress[id]
	return ok && p.Active && !p.Snapshot && g.isCaughtUp(p.Match)
}

// hasHungDisk reports whether a replica could not store another entry. In an idle group, it still looks in sync to its leader.
func (g *group) hasHungDisk(id uint64) bool {
	return slices.ContainsFunc(g.reports, func(r replicaReport) bool { return r.ID == id && r.node.status.Disk.IsHung() })
}

// isCaughtUp reports whether a replica whose log ends at last is within CatchUpLag of the leader. A replica that is
// empty, or whose log ends before the leader's begins, needs a snapshot and is not caught up, however short the
// leader's log.
func (g *group) isCaughtUp(last uint64) bool {
	return last > 0 && last+1 >= g.leader.FirstIndex && last+g.v.limits.CatchUpLag >= g.leader.LastIndex
}

// brokenReason returns why r can never participate in the group again. It requires positive evidence, and returns "" if
// r is usable or its state is unknown.
func (g *group) brokenReason(r cluster.Replica) string {
	member := g.v.member[r.Node]
	switch {
	case member == nil:
		return "its node is not a member"
	case member.State == cluster.MemberLost:
		return "its node's volume is lost"
	}
	n := g.v.nodes[r.Node]
	if n == nil {
		return ""
	}
	reported := g.replicaOn(n)
	switch {
	case reported == nil || reported.ID != r.ID:
		if g.v.hasCurrentEpoch(n) && (reported != nil || !g.splitPendingOn(n)) {
			return "it is missing from its node"
		}
	case reported.State == cluster.ReplicaQuarantined:
		return "it is damaged: " + reported.Reason
	}
	return ""
}

// outdated reports whether r is waiting for its node to be upgraded. That is not a reason to replace it.
func (g *group) outdated(r cluster.Replica) bool {
	n := g.v.nodes[r.Node]
	if n == nil {
		return false
	}
	reported := g.replicaOn(n)
	return reported != nil && reported.ID == r.ID && reported.Unsupported != ""
}

// fullyReplicated reports whether the group has a confirmed leader and rf voters, all in sync, and is not in a joint
// configuration.
func (g *group) fullyReplicated(rf int) bool {
	full, known := g.fullyReplicatedCache[rf]
	if !known {
		full = g.leader != nil && !g.config.Joint() && len(g.config.Voters) == rf &&
			!slices.ContainsFunc(g.config.Voters, func(r cluster.Replica) bool { return !g.inSync(r.ID) || g.brokenReason(r) != "" })
		if g.fullyReplicatedCache == nil {
			g.fullyReplicatedCache = map[int]bool{}
		}
		g.fullyReplicatedCache[rf] = full
	}
	return full
}

// unhealthyVoters returns the member slots of the voters that are unreachable, broken, hung or lagging. A newly elected
// leader has not heard from its followers yet, so a follower's own reported position also counts.
func (g *group) unhealthyVoters() (memberSlots []string) {
	if g.config == nil {
		return nil
	}
	for _, r := range g.config.Voters {
		n := g.v.nodes[r.Node]
		if n != nil && n.status.Disk.IsHung() {
			memberSlots = append(memberSlots, g.v.displayName(r.Node))
			continue
		}
		if n != nil && g.brokenReason(r) == "" {
			own := g.replicaOn(n)
			if g.leader == nil || g.inSync(r.ID) || own != nil && !own.IsCatchingUp() && g.isCaughtUp(own.LastIndex) {
				continue
			}
		}
		memberSlots = append(memberSlots, g.v.displayName(r.Node))
	}
	return memberSlots
}

// unresponsiveVoter returns a voter whose node does not respond, or nil if there is none. The leader's view of the
// voter is fresh, but a proof also requires the voter's own response.
func (g *group) unresponsiveVoter() *cluster.Replica {
	if g.config == nil {
		return nil
	}
	for i, r := range g.config.Voters {
		if g.v.nodes[r.Node] == nil && g.brokenReason(r) == "" {
			return &g.config.Voters[i]
		}
	}
	return nil
}

// isHealthy reports whether all voters that are not known to be broken respond, are in sync, and form a majority.
func (g *group) isHealthy() bool {
	if g.unresponsiveVoter() != nil {
		return false
	}
	good := 0
	for _, r := range g.config.Voters {
		switch {
		case g.brokenReason(r) != "":
		case !g.inSync(r.ID):
			return false
		default:
			good++
		}
	}
	return good > len(g.config.Voters)/2
}

// inConfig reports whether r is a voter, outgoing voter or learner in the configuration.
func (g *group) inConfig(r replicaReport) bool {
	name := cluster.Replica{ID: r.ID, Node: r.node.status.Node}
	return slices.Contains(g.config.Voters, name) || slices.Contains(g.config.Outgoing, name) || slices.Contains(g.config.Learners, name)
}

// nextID returns a replica ID that the group has never used and no node reports. An empty replica consumes its ID even
// if it never joins the group.
func (g *group) nextID() uint64 {
	id := max(g.config.NextReplicaID, g.v.in.Hints.MinReplicaID[g.partition])
	for _, r := range g.reports {
		id = max(id, r.ID+1)
	}
	return id
}

// configIncludesNode reports whether c has a voter, outgoing voter or learner on the node.
func configIncludesNode(c *cluster.Config, id cluster.NodeID) bool {
	on := func(r cluster.Replica) bool { return r.Node == id }
	return slices.ContainsFunc(c.Voters, on) || slices.ContainsFunc(c.Outgoing, on) || slices.ContainsFunc(c.Learners, on)
}

func findReplica(list []cluster.Replica, id uint64) *cluster.Replica {
	for i := range list {
		if list[i].ID == id {
			return &list[i]
		}
	}
	return nil
}

func onNode(list []cluster.Replica, id cluster.NodeID) *cluster.Replica {
	for i := range list {
		if list[i].Node == id {
			return &list[i]
		}
	}
	return nil
}
