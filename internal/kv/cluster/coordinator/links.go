package coordinator

import (
	"net/netip"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// brokenLinks returns the pairs of responding members that are not connected to each other.
func (v *view) brokenLinks() []cluster.BrokenLink {
	var members []*cluster.NodeStatus
	for _, n := range v.sortedNodes() {
		if n.member != nil {
			members = append(members, n.status)
		}
	}
	return cluster.BrokenLinks(members)
}

// planAddressHints tells each node the IP addresses of the peers that the coordinator reaches and the node does not. The map has
// their DNS names, which resolve to old addresses for a while after pods are replaced.
func (p *planner) planAddressHints() {
	for _, n := range p.sortedNodes() {
		var hints []cluster.AddressHint
		for _, unreachable := range n.status.Unreachable {
			peer := p.nodes[unreachable.Node]
			if peer == nil || peer.member == nil || peer.member.PeerAddress == peer.slot.PeerAddress {
				continue
			}
			if address, err := netip.ParseAddrPort(peer.slot.PeerAddress); err == nil {
				hints = append(hints, cluster.AddressHint{Node: unreachable.Node, IP: address.Addr().String()})
			}
		}
		if len(hints) > 0 {
			p.step(Step{
				MemberSlot: n.slot.Name, Addresses: &cluster.HintAddresses{ClusterID: p.m.ClusterID, Peers: hints},
				Note: "it does not reach them by name",
			})
		}
	}
}
