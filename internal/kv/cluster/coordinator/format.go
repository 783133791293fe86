package coordinator

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// Nodes write only formats that every member can read. The map records the current format, which is derived from what
// the members report:
//
//	all members respond and all support a newer format       the map's format is raised
//	a member does not respond, or lacks the newer format     the format is unchanged
//	Spec.HoldFormat is set                                   the format is unchanged
//	the cluster's standby has an older format                the format is raised only as far as that
//	a node does not support the map's format                 the node may not join
//	the format is below formats.Minimum                      it is raised to that when all responding members support it, unless it is held
//
// The format is never lowered, because data may already be stored in it. See docs/inside/log-format.md.

// updateFormat raises the map's format if possible. It also records that users exist, so that a node that joins later
// does not accept unauthenticated clients before it has received the user list.
func (p *planner) updateFormat(next *cluster.Map) {
	format := p.limitFormat(next, p.commonFormat(next))
	if next.NeedsUpgrade() && len(p.outdatedMembers()) == 0 { // such nodes serve no client, so they cannot wait for one that is down
		format = max(format, formats.Minimum)
	}
	if format > next.Format() && !p.spec.HoldFormat {
		next.BatchFormat = format
		p.event("FormatRaised", "all nodes now support log format %d and may write it: older versions can no longer join", format)
	}
	for _, n := range p.nodes {
		next.HasUsers = next.HasUsers || n.status.UsersRevision > 0
	}
}

// outdatedMembers returns the responding members that do not support formats.Minimum.
func (p *planner) outdatedMembers() (names []string) {
	for _, n := range p.sortedNodes() {
		if n.member != nil && n.status.BatchFormat < formats.Minimum {
			names = append(names, n.slot.Name)
		}
	}
	return names
}

// reportOldFormat says how a cluster gets to formats.Minimum. Until then, the coordinator only restores the replication factor.
func (p *planner) reportOldFormat() {
	if !p.m.NeedsUpgrade() {
		return
	}
	remedy := "it is held, so finalize the upgrade"
	outdated := p.outdatedMembers()
	if len(outdated) > 0 {
		remedy = fmt.Sprintf("upgrade %s to %s, or stop all nodes and start them with this version", formatList(outdated), formats.MinimumRelease)
	}
	p.block(ReasonFormatTooOld, "the cluster writes log format %d, and this version needs %d: %s", p.m.Format(), formats.Minimum, remedy)
}

// limitFormat lowers a format to what the cluster's standby can follow. Nodes cannot learn that without a quorum, so a recovery
// ignores it.
func (p *planner) limitFormat(m *cluster.Map, format int) int {
	for _, n := range p.nodes {
		if n.status.FormatLimit > 0 && n.member != nil && len(m.Recovery.Pending) == 0 {
			format = min(format, n.status.FormatLimit)
		}
	}
	return format
}

// initialFormat returns the format of a new cluster. A standby that holds its format begins with its primary's, so that the
// primary can follow it after a switchover.
func (p *planner) initialFormat(first *cluster.Map) int {
	format := p.commonFormat(first)
	if p.spec.HoldFormat && first.BeganAsStandby() {
		return min(format, max(first.Restore.Standby.BatchFormat, formats.Minimum))
	}
	return format
}

// commonFormat returns the highest format that all members of m can read. It returns 0 if a member does not respond.
func (p *planner) commonFormat(m *cluster.Map) int {
	var supported []int
	for _, member := range m.Members {
		if member.State == cluster.MemberLost {
			continue
		}
		n := p.nodes[member.ID]
		if n == nil {
			return 0
		}
		supported = append(supported, n.status.BatchFormat)
	}
	if len(supported) == 0 {
		return 0
	}
	return slices.Min(supported)
}

// isTooOld reports whether n runs a version too old to join, and if so adds a Blocked entry.
func (p *planner) isTooOld(n *node) bool {
	if max(n.status.BatchFormat, formats.Base) >= p.m.Format() {
		return false
	}
	p.block(ReasonBuildTooOld, "%s runs kvnode %s, which cannot read the log format of the other nodes: upgrade it to at least "+
		"their version", n.slot.Name, n.status.Version)
	return true
}

// supportsMinimum reports whether all nodes of a new cluster support formats.Minimum. If not, it adds a Blocked entry that names one.
func (p *planner) supportsMinimum() bool {
	for _, n := range p.sortedNodes() {
		if n.slot.Wanted && n.status.BatchFormat < formats.Minimum {
			p.block(ReasonBuildTooOld, "%s runs kvnode %s, and a new cluster needs %s or later: upgrade it", n.slot.Name, n.status.Version,
				formats.MinimumRelease)
			return false
		}
	}
	return true
}
