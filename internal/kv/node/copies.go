package node

import (
	"cmp"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/origin"
)

// This file connects what keeps a copy of the volumes away from its original: package origin, and the transport's check of duplicates.

const originFile = "origin.json"

// listedAddress returns the peer address that a map has for a node, or "". m may be nil.
func listedAddress(m *cluster.Map, id cluster.NodeID) string {
	if m == nil || m.Member(id) == nil {
		return ""
	}
	return m.Member(id).PeerAddress
}

// presentedAddress returns transport.Config.Address. stored is the map that was on the volume at the start.
func (n *Node) presentedAddress(stored *cluster.Map) func() (string, bool) {
	former := listedAddress(stored, n.id)
	return func() (address string, hasMoved bool) {
		listed := listedAddress(n.router.Map(), n.id)
		hasMoved = former != "" && listed == former && former != n.opts.PeerAddress
		if hasMoved {
			return n.opts.PeerAddress, true
		}
		return listed, false
	}
}

// newOrigin returns the origin service. stored is the map on the volume, or nil.
func (n *Node) newOrigin(stored *cluster.Map) *origin.Service {
	var place origin.Place
	if n.opts.Locate != nil {
		place = n.opts.Locate(n.dir)
	}
	place.Address = n.opts.PeerAddress
	c := origin.Config{
		Runtime: n.rt, Router: n.router, Peers: n.mux, Storage: jsonFile{n.fs, n.dir, originFile}, Access: n.opts.StandbyAccess(),
		Role:  func() origin.Role { return n.role },
		Place: place, Drill: n.opts.Drill, IsAbandoned: n.fence.abandoned.Load,
		OnReplaced: func() { n.role.NoteDemotion() },
	}
	if stored != nil {
		c.ListedAddress = cmp.Or(listedAddress(stored, n.id), n.opts.PeerAddress)
		if n.opts.OpenBackups != nil {
			c.ListedLocation = stored.Settings.Backups.Location.URL
		}
	}
	return origin.New(c)
}

// Origin returns the service that decides whether the node acts for its cluster.
func (n *Node) Origin() *origin.Service { return n.origin }

// duplicateProblems returns the entries of NodeStatus.Problems for the processes that claim to be members.
func (n *Node) duplicateProblems() (problems []string) {
	m := n.router.Map()
	for _, d := range n.transport.Stats().Duplicates {
		name := d.Node.Short()
		if member := m.Member(d.Node); member != nil {
			name = member.Name
		}
		problems = append(problems, fmt.Sprintf("a second process, at %q, claims to be node %s and is rejected: if it runs on a copy of "+
			"the volumes, stop it or see ringkv's docs/operate/recover.md#copies-moves-and-drills; if the node has moved there, the "+
			"coordinator must reach it", d.Address, name))
	}
	return problems
}
