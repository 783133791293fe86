package coordinator

import (
	"fmt"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/units"
)

// topologyChange is a change of cluster size or replication factor. It is accepted or rejected as a whole.
type topologyChange struct {
	replicationFactor int
	leaving           map[cluster.NodeID]bool // active members in unwanted slots
	staying           []cluster.Member        // active members in wanted slots
}

// applySpec applies the spec to next, adding a Blocked entry for any change that it rejects.
func (p *planner) applySpec(next *cluster.Map) {
	if settings := p.settings(); next.Settings != settings {
		next.Settings = settings
		p.event("SettingsChanged", "distributing new settings")
	}
	if next.VirtualNodes != p.spec.VirtualNodes {
		p.event("SettingsChanged", "virtual nodes changed to %d from %d", p.spec.VirtualNodes, next.VirtualNodes)
		next.VirtualNodes = p.spec.VirtualNodes
	}
	w := p.desiredChange(next)
	if refused := p.checkChange(next, w); refused != nil {
		p.block(refused.Reason, "%s", refused.Message)
		return
	}
	for i := range next.Members {
		if member := &next.Members[i]; w.leaving[member.ID] {
			member.State = cluster.MemberLeaving
			p.event("MemberLeaving", "%s is leaving: its replicas move to the other nodes", member.Name)
		}
	}
	if next.ReplicationFactor != w.replicationFactor {
		p.event("ReplicationFactorChanged", "replication factor changed to %d from %d", w.replicationFactor, next.ReplicationFactor)
		next.ReplicationFactor = w.replicationFactor
	}
}

// desiredChange derives the topology change from the spec. Leaving members that are wanted again are reactivated even
// if the change is rejected, since that only adds capacity.
func (p *planner) desiredChange(next *cluster.Map) topologyChange {
	w := topologyChange{replicationFactor: p.spec.ReplicationFactor, leaving: map[cluster.NodeID]bool{}}
	for i := range next.Members {
		member := &next.Members[i]
		if p.memberSlots[member.Name].Wanted && member.State == cluster.MemberLeaving {
			member.State = cluster.MemberActive
			p.event("MemberBack", "%s is no longer leaving", member.Name)
		}
		switch {
		case member.State != cluster.MemberActive:
		case p.memberSlots[member.Name].Wanted:
			w.staying = append(w.staying, *member)
		default:
			w.leaving[member.ID] = true
		}
	}
	return w
}

// checkChange returns why w cannot be accepted now, or nil.
func (p *planner) checkChange(next *cluster.Map, w topologyChange) *Blocked {
	wanted := p.spec.wanted()
	switch {
	case wanted < w.replicationFactor:
		return &Blocked{ReasonTooFewNodes, fmt.Sprintf(
			"%d nodes are requested, fewer than the replication factor %d: request at least %d nodes or lower the replication factor; "+
				"until then the cluster is unchanged (replication factor %d, %d nodes)",
			wanted, w.replicationFactor, w.replicationFactor, next.ReplicationFactor, len(w.staying)+len(w.leaving))}
	case len(w.staying) < w.replicationFactor:
		return &Blocked{ReasonWaitingForNodes, fmt.Sprintf(
			"%d of the %d requested nodes have joined, and replication factor %d needs more: waiting for the others",
			len(w.staying), wanted, w.replicationFactor)}
	case len(w.leaving) > 0 || w.replicationFactor > next.ReplicationFactor:
		return p.checkCapacity(w, next)
	}
	return nil
}

// checkCapacity checks that each node has capacity for the data that w would move to it, and returns the first failure
// or nil. An unresponsive node fails the check.
func (p *planner) checkCapacity(w topologyChange, next *cluster.Map) *Blocked {
	after := p.arrange(next, w.staying, w.replicationFactor)
	holders := p.holders()
	for _, member := range w.staying {
		bytes, retained := p.growthOf(member.ID, holders, after)
		if bytes == 0 {
			continue
		}
		n := p.nodes[member.ID]
		if n == nil {
			return &Blocked{ReasonNodeUnknown, fmt.Sprintf("%s would receive %s of data but has not reported its free capacity; waiting "+
				"for it to respond", member.Name, units.Bytes(bytes))}
		}
		if problem := capacityProblem(n.status, bytes, retained); problem != "" {
			return &Blocked{ReasonNotEnoughRoom, fmt.Sprintf("%s would receive %s of data: %s; keep more nodes, lower the replication "+
				"factor, or give the nodes more capacity", member.Name, units.Bytes(bytes), problem)}
		}
	}
	return nil
}

// growthOf estimates how much more data a node holds with a placement than it does now, and how much more memory it cannot free.
func (p *planner) growthOf(id cluster.NodeID, holders [][]string, after ring.Placement) (bytes, retained uint64) {
	var all, memory float64
	for i, g := range p.groups {
		change := 0.0
		if slices.Contains(holders[i], string(id)) {
			change = -1
		}
		for _, arc := range after.Within(g.slots) {
			if slices.Contains(arc.Nodes, string(id)) {
				change += float64(arc.Slots.Overlap(g.slots)) / float64(g.slots.Len())
			}
		}
		all, memory = all+change*float64(g.bytes()), memory+change*float64(g.retained(p.nodes[id]))
	}
	return uint64(max(math.Round(all), 0)), uint64(max(math.Round(memory), 0))
}

// capacityProblem returns why a node cannot store the given additional bytes of keys and values, or "". The disk needs
// twice that much, for the snapshot and the log. Memory use must stay within 90% of the limit, apart from data that
// can be evicted. retained is what the new data adds to that.
func capacityProblem(s *cluster.NodeStatus, bytes, retained uint64) string {
	if s.HasTiering() {
		return tieredCapacityProblem(s, bytes, retained)
	}
	if disk := 2 * bytes; s.DiskTotal > 0 && disk > s.DiskFree {
		return fmt.Sprintf("its disk has %s free and %s are needed", units.Bytes(s.DiskFree), units.Bytes(disk))
	}
	if limit := s.MemoryLimit / 10 * 9; s.MemoryLimit > 0 && s.MemoryRetained()+retained > limit {
		return fmt.Sprintf("it holds %s in memory and may hold %s, 90%% of its limit, but needs %s more",
			units.Bytes(s.MemoryRetained()), units.Bytes(limit), units.Bytes(retained))
	}
	return ""
}

// tieredCapacityProblem is capacityProblem for a node with tiering, on which the additional bytes need the given memory.
func tieredCapacityProblem(s *cluster.NodeStatus, bytes, memory uint64) string {
	limit := s.MemoryLimit / 10 * 9
	if s.MemoryRetained()+memory > limit {
		return fmt.Sprintf("its keys would need %s of memory even with tiering, and it may hold %s, 90%% of its limit",
			units.Bytes(s.MemoryRetained()+memory), units.Bytes(limit))
	}
	free := s.Tier.FileLimit - min(s.Tier.ColdBytes, s.Tier.FileLimit)
	if spilled := s.MemoryUsed + bytes - min(limit, s.MemoryUsed+bytes); spilled > free {
		return fmt.Sprintf("its volume has space for %s of values and %s are needed", units.Bytes(free), units.Bytes(spilled))
	}
	return ""
}
