package cluster

// UnreachablePeer is a member that a node lacks a direct connection with, in either direction.
type UnreachablePeer struct {
	Node NodeID `json:"node"`
	// Error is why the node's last attempt to connect failed. It is empty if only the member's own connection is missing.
	Error string `json:"error,omitempty"`
	// Relay is the node through which the two are connected instead, if any.
	Relay NodeID `json:"relay,omitempty"`
}

// HintAddresses tells a node where the coordinator reaches some of its peers, because DNS may not return their current addresses. The
// node tries each address once, and does not store it.
type HintAddresses struct {
	ClusterID string        `json:"clusterID"`
	Peers     []AddressHint `json:"peers"`
}

// AddressHint is the IP address of a member.
type AddressHint struct {
	Node NodeID `json:"node"`
	IP   string `json:"ip"`
}

// BrokenLink is a pair of running nodes that are not connected directly. Clients may see no fault, but the two cannot form a quorum
// without a third.
type BrokenLink struct {
	From, To string // node names
	Error    string // see UnreachablePeer
	Relay    string // the name of the node that carries their traffic, or ""
}

func (l BrokenLink) String() string {
	if l.Relay != "" {
		return l.From + " and " + l.To + " (relayed by " + l.Relay + ")"
	}
	return l.From + " and " + l.To
}

// BrokenLinks returns each pair of the given nodes of which one reports the other as unreachable. It ignores nodes that are stopping
// or have not joined yet, and those with a hung disk, which cannot learn of new members. Nodes before 0.5.0 report nothing.
func BrokenLinks(nodes []*NodeStatus) (links []BrokenLink) {
	running := map[NodeID]*NodeStatus{}
	for _, n := range nodes {
		if n.Revision > 0 && !n.Draining && !n.Disk.IsHung() {
			running[n.Node] = n
		}
	}
	indexes := map[[2]NodeID]int{}
	for _, n := range nodes {
		for _, peer := range n.Unreachable {
			if running[n.Node] == nil || running[peer.Node] == nil {
				continue
			}
			link := BrokenLink{From: n.Name, To: running[peer.Node].Name, Error: peer.Error}
			if running[peer.Relay] != nil {
				link.Relay = running[peer.Relay].Name
			}
			if i, listed := indexes[[2]NodeID{peer.Node, n.Node}]; !listed {
				indexes[[2]NodeID{n.Node, peer.Node}] = len(links)
				links = append(links, link)
			} else if links[i].Error == "" && link.Error != "" {
				links[i] = link
			}
		}
	}
	return links
}
