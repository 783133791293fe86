package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// view is an indexed form of an Input: the probes that are valid, and the state of each group according to them.
type view struct {
	in     Input
	spec   Spec
	limits Limits
	m      *cluster.Map // the record's map; nil before the cluster is created

	memberSlots   map[string]MemberSlot
	nodes         map[cluster.NodeID]*node // valid probes only
	byName        map[string]*node         // valid probes only, by member slot
	rejected      map[string]rejection     // by member slot: why its probe is not valid
	recorded      *ring.SlotMap            // of m
	all           []*group                 // by partition number
	groups        []*group                 // existing partitions, by number; empty without a map
	inOrder       []*group                 // the same, in slot order
	pendingSplits []*group                 // child partitions of unfinished splits
	merged        []*group                 // partitions that were merged into others
	active        []cluster.Member         // members that the ring assigns replicas to
	member        map[cluster.NodeID]*cluster.Member
}

// node is a node with a valid probe.
type node struct {
	slot   MemberSlot
	status *cluster.NodeStatus
	member *cluster.Member // nil if the node is not in the map
}

// active reports whether the node is an active member.
func (n *node) active() bool { return n.member != nil && n.member.State == cluster.MemberActive }

// rejection is the reason a probe does not count as evidence.
type rejection struct {
	reason  Reason
	message string
}

func newView(in Input) *view {
	v := &view{
		in: in, spec: in.Spec.withDefaults(), limits: in.Limits.withDefaults(),
		memberSlots: map[string]MemberSlot{}, nodes: map[cluster.NodeID]*node{}, byName: map[string]*node{}, rejected: map[string]rejection{},
		member: map[cluster.NodeID]*cluster.Member{},
	}
	if in.Record != nil && in.Record.Map != nil {
		v.m = in.Record.Map
		for i, member := range v.m.Members {
			v.member[member.ID] = &v.m.Members[i]
			if member.State == cluster.MemberActive {
				v.active = append(v.active, member)
			}
		}
	}
	v.classifyProbes()
	if v.m != nil {
		v.groupReports()
	}
	return v
}

// groupReports groups the reported replicas by partition.
func (v *view) groupReports() {
	groups := make([]*group, v.m.Count())
	for p := range groups {
		groups[p] = &group{v: v, partition: uint32(p)}
	}
	for _, n := range v.sortedNodes() {
		for i := range n.status.Replicas {
			r := &n.status.Replicas[i]
			g := groups[r.Partition]
			g.reports = append(g.reports, replicaReport{n, r})
		}
	}
	for _, g := range groups {
		g.resolveLeaderAndConfig()
	}
	v.resolveHistory(groups)
}

func (v *view) initialized() bool { return v.in.Record != nil && v.in.Record.Initialized }

// classifyProbes separates valid probes from rejected ones.
func (v *view) classifyProbes() {
	nameByID := map[cluster.NodeID]string{}
	for _, slot := range v.spec.MemberSlots {
		v.memberSlots[slot.Name] = slot
		answer, asked := v.in.Observation[slot.Name]
		if d := v.validateProbe(slot, answer, asked); d != nil {
			v.rejected[slot.Name] = *d
			continue
		}
		id := answer.Status.Node
		if other, twice := nameByID[id]; twice {
			message := fmt.Sprintf("%s and %s both respond as node %s", other, slot.Name, id.Short())
			v.rejected[slot.Name], v.rejected[other] = rejection{ReasonNodeUnknown, message}, rejection{ReasonNodeUnknown, message}
			delete(v.nodes, id)
			delete(v.byName, other)
			continue
		}
		nameByID[id] = slot.Name
		n := &node{slot: slot, status: answer.Status, member: v.member[id]}
		v.nodes[id], v.byName[slot.Name] = n, n
	}
}

// validateProbe returns why a probe does not count as evidence, or nil if it does.
func (v *view) validateProbe(slot MemberSlot, a Probe, asked bool) *rejection {
	unknown := func(format string, args ...any) *rejection {
		return &rejection{ReasonNodeUnknown, slot.Name + " " + fmt.Sprintf(format, args...)}
	}
	switch {
	case !asked:
		return unknown("was not queried")
	case a.Err != nil:
		return unknown("is not responding: %v", a.Err)
	case a.Status == nil:
		return unknown("is not responding")
	case v.in.Now.Sub(a.At) > v.limits.FreshFor:
		return unknown("last responded %s ago, which is too long ago to count", v.in.Now.Sub(a.At).Round(1e8))
	case a.At.After(v.in.Now):
		return unknown("has a status with a timestamp in the future")
	case a.Status.Node == "":
		return unknown("responds without a node ID")
	case a.Status.Name != "" && a.Status.Name != slot.Name:
		return unknown("responds as %s: its address points to a different node", a.Status.Name)
	case a.Status.ClusterID == "" && (len(a.Status.Replicas) > 0 || a.Status.Revision > 0):
		return unknown("reports no cluster membership, but has a cluster map or replicas")
	case v.m == nil && a.Status.ClusterID != "":
		return &rejection{ReasonRecordUnreadable, fmt.Sprintf("%s belongs to cluster %s, whose record the coordinator does not have; keep its "+
			"volume, which may hold the last replicas", slot.Name, a.Status.ClusterID)}
	case v.m != nil && a.Status.ClusterID != "" && a.Status.ClusterID != v.m.ClusterID:
		return &rejection{ReasonForeignData, fmt.Sprintf("%s belongs to cluster %s, not to %s: attach the right volume, and keep this one "+
			"for its own cluster", slot.Name, a.Status.ClusterID, v.m.ClusterID)}
	case v.m.IsAbandoned(a.Status.Node) && a.Status.Revision <= v.m.Revision:
		return &rejection{ReasonVolumeAbandoned, slot.Name + " needs an empty volume: " + cluster.AbandonedVolume}
	case v.m != nil && (a.Status.Revision > v.m.Revision || a.Status.Epoch > v.m.Epoch):
		return &rejection{ReasonStaleRecord, fmt.Sprintf("%s has map revision %d, but the coordinator's record has only %d: the record is "+
			"out of date, so no changes are made", slot.Name, a.Status.Revision, v.m.Revision)}
	}
	seen := map[uint32]bool{}
	for _, r := range a.Status.Replicas {
		// If a damaged log has lost its replica ID, the node reports a quarantined replica with ID 0.
		if r.ID == 0 && r.State != cluster.ReplicaQuarantined || seen[r.Partition] || v.m != nil && int(r.Partition) >= v.m.Count() {
			return unknown("reports an invalid replica (partition %d, replica %d)", r.Partition, r.ID)
		}
		seen[r.Partition] = true
	}
	return nil
}

// staleRecord reports whether any node has a newer map than the record.
func (v *view) staleRecord() bool {
	for _, d := range v.rejected {
		if d.reason == ReasonStaleRecord {
			return true
		}
	}
	return false
}

// membersAt returns the members of m that were last seen in a member slot.
func membersAt(m *cluster.Map, slot string) []*cluster.Member {
	var out []*cluster.Member
	for i := range m.Members {
		if m.Members[i].Name == slot {
			out = append(out, &m.Members[i])
		}
	}
	return out
}

// displayName names a node in messages: by its member slot, by its short ID if it is unknown, or by both if it is lost
// and another node occupies the slot.
func (v *view) displayName(id cluster.NodeID) string {
	if n := v.nodes[id]; n != nil {
		return n.slot.Name
	}
	switch member := v.member[id]; {
	case member == nil:
		return id.Short()
	case member.State == cluster.MemberLost:
		return fmt.Sprintf("the lost node %s of %s", id.Short(), member.Name)
	default:
		return member.Name
	}
}

func (v *view) zoneOf(id cluster.NodeID) string {
	if member := v.member[id]; member != nil {
		return member.Zone
	}
	return ""
}

// hasCurrentEpoch reports whether n has a map of the current epoch, and so knows the addresses of all members.
func (v *view) hasCurrentEpoch(n *node) bool {
	return n.status.ClusterID == v.m.ClusterID && n.status.Epoch == v.m.Epoch
}

// sortedNodes returns the nodes with valid probes, sorted by member slot.
func (v *view) sortedNodes() []*node {
	out := make([]*node, 0, len(v.nodes))
	for _, n := range v.nodes {
		out = append(out, n)
	}
	slices.SortFunc(out, func(a, b *node) int { return cmp.Compare(a.slot.Name, b.slot.Name) })
	return out
}
