package coordinator

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Nodes write only formats that every member can read. The map records the current format, which is derived from what
// the members report:
//
//	all members respond and all support a newer format       the map's format is raised
//	a member does not respond, or lacks the newer format     the format is unchanged
//	Spec.HoldFormat is set                                   the format is unchanged
//	the cluster's standby has an older format                the format is raised only as far as that
//	a node does not support the map's format                 the node may not join
//
// The format is never lowered, because data may already be stored in it. See docs/inside/log-format.md.

// updateFormat raises the map's format if possible. It also records that users exist, so that a node that joins later
// does not accept unauthenticated clients before it has received the user list.
func (p *planner) updateFormat(next *cluster.Map) {
	if format := p.limitFormat(next, p.commonFormat(next)); format > next.Format() && !p.spec.HoldFormat {
		next.BatchFormat = format
		p.event("FormatRaised", "all nodes now support log format %d and may write it: older versions can no longer join", format)
	}
	for _, n := range p.nodes {
		next.HasUsers = next.HasUsers || n.status.UsersRevision > 0
	}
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
		return min(format, max(first.Restore.Standby.BatchFormat, formats.Standby))
	}
	return format
}

// commonFormat returns the highest format that all members of m can read. It returns 0 if a member does not respond or
// supports only format 1.
func (p *planner) commonFormat(m *cluster.Map) int {
	common := 0
	for _, member := range m.Members {
		if member.State == cluster.MemberLost {
			continue
		}
		n := p.nodes[member.ID]
		if n == nil || n.status.BatchFormat <= formats.Base {
			return 0
		}
		if common == 0 || n.status.BatchFormat < common {
			common = n.status.BatchFormat
		}
	}
	return common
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

// supportsDatabaseLayout reports whether all members of the initial map support its database layout. If not, it adds a
// Blocked entry that names a member.
func (p *planner) supportsDatabaseLayout(first *cluster.Map) bool {
	if first.Databases == ring.Spread {
		return true
	}
	for _, member := range first.Members {
		if n := p.nodes[member.ID]; n.status.BatchFormat < formats.Databases {
			p.block(ReasonBuildTooOld, "%s runs kvnode %s, which does not support a single-partition database 0: upgrade it",
				n.slot.Name, n.status.Version)
			return false
		}
	}
	return true
}
