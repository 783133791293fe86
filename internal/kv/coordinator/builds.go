package coordinator

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Nodes write only what all members can read. What that is stands in the map, and follows from
// what the members say of themselves:
//
//	all members answer, and the least of them can read more    the map's format rises
//	a member does not answer, or can read less                 it stays as it is
//	a node that can read less than the map's format            is not taken in
//
// It never falls, since what was written stays written. docs/inside/log-format.md has more.

// followBuilds raises the format, and notes that there are users: who joins after that must not
// let everybody in before it knows them.
func (p *planner) followBuilds(next *cluster.Map) {
	if format := p.commonFormat(next); format > next.Format() {
		next.BatchFormat = format
		p.event("FormatRaised", "all nodes now support log format %d and may write it: older versions can no longer join", format)
	}
	for _, n := range p.nodes {
		next.HasUsers = next.HasUsers || n.status.UsersRevision > 0
	}
}

// commonFormat returns the highest format that all members of a map say they can read; 0 if one
// of them does not answer, or knows none but the first.
func (p *planner) commonFormat(m *cluster.Map) int {
	common := 0
	for _, member := range m.Members {
		if member.State == cluster.MemberLost {
			continue
		}
		n := p.nodes[member.ID]
		if n == nil || n.status.BatchFormat <= 1 {
			return 0
		}
		if common == 0 || n.status.BatchFormat < common {
			common = n.status.BatchFormat
		}
	}
	return common
}

// isTooOld tells whether a node cannot become a member, and says so.
func (p *planner) isTooOld(n *node) bool {
	if max(n.status.BatchFormat, 1) >= p.m.Format() {
		return false
	}
	p.block(ReasonBuildTooOld, "%s runs kvnode %s, which cannot read the log format of the other nodes: upgrade it to at least "+
		"their version", n.seat.Name, n.status.Version)
	return true
}

// knowDatabases tells whether all nodes of a first map put keys where it says, and if not, says who does not.
func (p *planner) knowDatabases(first *cluster.Map) bool {
	if first.Databases == ring.Spread {
		return true
	}
	for _, member := range first.Members {
		if n := p.nodes[member.ID]; n.status.BatchFormat < formats.Databases {
			p.block(ReasonBuildTooOld, "%s runs kvnode %s, which does not support a single-partition database 0: upgrade it",
				n.seat.Name, n.status.Version)
			return false
		}
	}
	return true
}
