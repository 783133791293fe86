package coordinator

import (
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/units"
)

// The record passes through these states:
//
//	no map            once every wanted node responds and is empty, the initial map is created
//	map               the map is published until all of its members confirm it
//	map, Initialized  final; from here on, an empty node means a lost volume
//
// The initial map holds each group's initial configuration. It is saved before any node sees it, so a coordinator that
// crashes in between resumes with the same map, and two coordinators cannot bootstrap a partition differently.

// createCluster creates the initial map once every wanted node responds and is empty.
func (p *planner) createCluster() {
	if wanted := p.spec.wanted(); wanted < p.spec.ReplicationFactor || wanted == 0 {
		p.block(ReasonTooFewNodes, "%d nodes are requested, fewer than the replication factor %d: add nodes or lower the "+
			"replication factor", wanted, p.spec.ReplicationFactor)
		return
	}
	if !p.allWantedRespond() || !p.supportsMinimum() {
		return
	}
	first := p.initialMap(p.spec.Restore)
	if p.canRestore(first) {
		p.NextMap = first
		p.event("ClusterCreated", "cluster %s: %s, %s, replication factor %d",
			first.ClusterID, units.Plural(len(first.Members), "node"), units.Plural(first.SlotMap().Partitions(), "partition"),
			first.ReplicationFactor)
	}
}

// reportLostMap handles a record that only says that the cluster has existed. See Rebuild.
func (p *planner) reportLostMap() {
	if id := p.in.Record.ClusterID; len(p.rejected) > 0 || len(p.nodes) == 0 {
		p.block(ReasonRecordUnreadable, "the record of cluster %s is lost, and has not been rebuilt from the nodes", id)
	} else {
		p.block(ReasonDataLost, "cluster %s was initialized, but its record is lost and every node reports no data. Reattach its volumes, or %s",
			id, cluster.StartOver)
	}
}

func (p *planner) allWantedRespond() bool {
	var missing []string
	for _, slot := range p.spec.MemberSlots {
		if slot.Wanted && p.byName[slot.Name] == nil {
			missing = append(missing, slot.Name)
		}
	}
	if len(missing) > 0 {
		p.block(ReasonWaitingForNodes, "the cluster is created once all of its nodes respond; waiting for %s", formatList(missing))
	}
	return len(missing) == 0
}

func (p *planner) initialMap(from *cluster.Restore) *cluster.Map {
	m := &cluster.Map{
		ClusterID: p.in.NewClusterID, Epoch: 1, Revision: 1,
		VirtualNodes:      p.spec.VirtualNodes,
		ReplicationFactor: p.spec.ReplicationFactor, Settings: p.settings(), Restore: p.initialRestore(from),
	}
	for _, n := range p.sortedNodes() {
		if n.slot.Wanted {
			m.Members = append(m.Members, newMember(n))
		}
	}
	sortMembers(m)
	m.BatchFormat = p.initialFormat(m)
	m.Databases = p.spec.initialLayout()
	m.FirstFormat = m.BatchFormat
	p.divideSlots(m)
	assignInitial(m)
	return m
}

// confirmInitialMap publishes the initial map until all members have it.
func (p *planner) confirmInitialMap() {
	waiting, confirmed, replaced := p.confirmations()
	switch isAbandoned := confirmed == 0 && len(waiting) == 0 && len(replaced) > 0; {
	case isAbandoned && p.canStartOver(): // no node has applied the map, and one of its members is gone
		p.startOver(p.m.Restore, "which never started")
		return
	case !isAbandoned && p.m.IsTentative():
		if p.decideTentativeRestore(waiting); p.NextMap != nil {
			return
		}
	}
	p.publish()
	if len(waiting) > 0 && p.m.Restore != nil {
		p.reportRestore(waiting)
		return
	}
	if len(waiting) > 0 {
		p.block(ReasonWaitingForNodes, "distributing the initial cluster map; waiting for %s", formatList(waiting))
		return
	}
	if confirmed > 0 && (restoreFinished(p.m) || p.isRestored()) {
		p.MarkInitialized = true
		p.Steps = nil
		p.event("ClusterInitialized", "all nodes have confirmed the initial cluster map")
	}
}

func (p *planner) canStartOver() bool {
	return p.allWantedRespond() && p.spec.wanted() >= p.spec.ReplicationFactor && p.supportsMinimum()
}

// startOver replaces an initial map that no node has applied. The cluster gets a new ID, so that the old map is harmless wherever it
// arrives.
func (p *planner) startOver(from *cluster.Restore, why string) {
	first := p.initialMap(from)
	if p.canRestore(first) {
		p.NextMap = first
		p.event("ClusterCreated", "cluster %s replaces %s, %s", first.ClusterID, p.m.ClusterID, why)
	}
}

// confirmations classifies the members of the initial map. It returns the member slots that have not confirmed it, the
// number that have, and the slots where a different node now responds.
func (p *planner) confirmations() (waiting []string, confirmed int, replaced []string) {
	untouched := true // no node with a valid probe has applied the map
	for _, n := range p.nodes {
		untouched = untouched && n.status.ClusterID == ""
	}
	for _, member := range p.m.Members {
		n := p.nodes[member.ID]
		switch {
		case n != nil && n.status.Revision == p.m.Revision:
			confirmed++
		case n == nil && p.byName[member.Name] != nil:
			replaced = append(replaced, member.Name)
		default:
			waiting = append(waiting, member.Name)
		}
	}
	if len(replaced) > 0 && untouched && len(p.rejected) == 0 {
		waiting = nil // starting over, so there is no need to wait for confirmations
	}
	return waiting, confirmed, replaced
}

func newMember(n *node) cluster.Member {
	member := cluster.Member{ID: n.status.Node, Name: n.slot.Name, State: cluster.MemberActive}
	updateMember(&member, n)
	return member
}

// updateMember refreshes the member's name, zone, addresses and format from n.
func updateMember(member *cluster.Member, n *node) {
	member.Name = n.slot.Name
	member.Zone = cmp.Or(n.slot.Zone, n.status.Zone)
	member.PeerAddress = cmp.Or(n.status.PeerAddress, n.slot.PeerAddress)
	member.RESPAddress = n.status.RESPAddress
	member.RESPTLSAddress = n.status.RESPTLSAddress
	member.SentinelAddress = n.status.SentinelAddress
	member.ClusterAddress = n.status.ClusterAddress
	member.ClusterTLSAddress = n.status.ClusterTLSAddress
	member.OutsideAddress = cmp.Or(n.slot.OutsideAddress, n.status.OutsideAddress)
	member.HTTPAddress = n.status.HTTPAddress
	member.BatchFormat = n.status.BatchFormat
}

func sortMembers(m *cluster.Map) {
	slices.SortFunc(m.Members, func(a, b cluster.Member) int { return cmp.Compare(a.ID, b.ID) })
}

func ringMembers(members []cluster.Member) []ring.Member {
	out := make([]ring.Member, len(members))
	for i, member := range members {
		out[i] = ring.Member{ID: string(member.ID), Zone: member.Zone}
	}
	return out
}
