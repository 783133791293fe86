package node

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// departedPeerGrace is how long connections to a node are kept after it is removed from the map. Its clients reconnect
// elsewhere only when it exits, and until then it forwards their commands.
const departedPeerGrace = time.Minute

// peerSet decides which nodes this one keeps connections to: the members of the cluster, and those that left recently.
type peerSet struct {
	service.Base
	rt        *service.Runtime
	transport Transport
	mux       *peer.Mux

	mu       sync.Mutex
	m        *cluster.Map                    // nil before the node has joined; guarded by mu
	departed map[cluster.NodeID]departedPeer // guarded by mu
}

// departedPeer is a node that was recently removed from the map.
type departedPeer struct {
	address string
	until   int64 // monotonic
}

// setMap connects to the members of m.
func (p *peerSet) setMap(m *cluster.Map) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.m != nil {
		for _, member := range p.m.Members {
			if member.ID != p.rt.ID && member.State != cluster.MemberLost && m.Member(member.ID) == nil {
				p.departed[member.ID] = departedPeer{address: member.PeerAddress, until: p.rt.Clock.Monotonic() + departedPeerGrace.Nanoseconds()}
			}
		}
	}
	p.m = m
	p.connect()
}

// Tick implements service.Service. It disconnects from departed nodes whose grace period has ended.
func (p *peerSet) Tick(now int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := len(p.departed)
	maps.DeleteFunc(p.departed, func(_ cluster.NodeID, d departedPeer) bool { return now > d.until })
	if len(p.departed) != before {
		p.connect()
	}
}

// connect passes the current set to the transport. p.mu must be held.
func (p *peerSet) connect() {
	addresses := map[cluster.NodeID]string{}
	for id, d := range p.departed {
		addresses[id] = d.address
	}
	for _, member := range p.m.Members {
		if member.ID != p.rt.ID && !p.m.IsAbandoned(member.ID) {
			addresses[member.ID] = member.PeerAddress
		}
	}
	p.mux.SetPeers(slices.Sorted(maps.Keys(addresses)))
	p.transport.SetPeers(addresses)
}

// unreachable returns the members that this node should be connected with directly, but is not.
func (p *peerSet) unreachable() (peers []cluster.UnreachablePeer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.m == nil || p.m.Member(p.rt.ID) == nil {
		return nil
	}
	stats := p.transport.Stats()
	for _, member := range p.m.Members {
		link, isLinked := stats.Peers[member.ID], p.transport.Linked(member.ID)
		if member.ID == p.rt.ID || member.State == cluster.MemberLost || (isLinked && link.Relay == "") {
			continue
		}
		unreachable := cluster.UnreachablePeer{Node: member.ID}
		if isLinked {
			unreachable.Relay = link.Relay
		}
		if link.DialError != nil {
			unreachable.Error = link.DialError.Error()
		}
		peers = append(peers, unreachable)
	}
	return peers
}

// flapping returns the peers to which the connection keeps stalling.
func (p *peerSet) flapping() (peers []cluster.NodeID) {
	for id, link := range p.transport.Stats().Peers {
		if link.IsFlapping {
			peers = append(peers, id)
		}
	}
	slices.Sort(peers)
	return peers
}

// applyHints has the transport try the given addresses.
func (p *peerSet) applyHints(hints []cluster.AddressHint) error {
	for _, hint := range hints {
		ip, err := netip.ParseAddr(hint.IP)
		if err != nil {
			return fmt.Errorf("%.64q is not an IP address: %w", hint.IP, cluster.ErrInvalid)
		}
		p.transport.HintAddress(hint.Node, ip)
	}
	return nil
}
