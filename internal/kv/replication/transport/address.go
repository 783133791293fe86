package transport

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A replaced pod keeps its name and gets a new IP address, but DNS caches return the old address, or none, until their entries expire.
// So a peer is also dialed at the IP addresses that are known without DNS:
//
//	source                              helps if
//	the peer's own inbound connection   one node of the pair has moved
//	a hint in another node's handshake  both have moved, and some third node has not
//	a hint from the coordinator         all have moved, or a proxy hides source addresses
//
// A wrong address costs one attempt, because the handshake checks the node's ID. Hints are never stored.

// maxHandshakeHints keeps a handshake response well below maxHandshakeBytes.
const maxHandshakeHints = 32

// HintAddress makes the next attempt to connect to a peer try ip, with the peer's configured port. It does nothing if the peer is
// connected directly, or not listed in SetPeers.
func (t *Transport) HintAddress(id cluster.NodeID, ip netip.Addr) {
	p := t.peer(id)
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	isDirect := p.out != nil && p.out.path.Load().relay == nil
	if !isDirect && p.address != "" {
		p.hint = ip
		p.skipBackoff()
	}
}

// Dial opens a further connection to a peer's port, without TLS. It takes the route of the stream, or dials address without one.
func (t *Transport) Dial(ctx context.Context, to cluster.NodeID, address string) (net.Conn, error) {
	return t.connectPlain(ctx, to, t.routeTo(to, address))
}

func (t *Transport) routeTo(to cluster.NodeID, address string) route {
	path := t.peer(to).outPath()
	if path == nil {
		return route{target: address}
	}
	return route{target: path.conn.RemoteAddr().String(), relay: path.relay}
}

// takeTargets returns the addresses to try in one round of dialing, and uses up the hint. The configured address comes last, because
// the address of a deleted pod is silent, so that trying it takes the whole DialTimeout.
func (p *peer) takeTargets() (targets []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	configured := p.address
	ips := []netip.Addr{p.hint, p.sourceIP()}
	p.hint = netip.Addr{}
	_, port, err := net.SplitHostPort(configured)
	for _, ip := range slices.Compact(ips) {
		if target := net.JoinHostPort(ip.String(), port); err == nil && ip.IsValid() && target != configured {
			targets = append(targets, target)
		}
	}
	return append(targets, configured)
}

// encodeHints returns the value of headerHints for a dialing node: the source addresses of the other nodes that have connected most
// recently. Of two nodes that connect at the same time, at least one is told about the other, which then dials back.
func (t *Transport) encodeHints(dialer cluster.NodeID) string {
	type arrival struct {
		hint string
		at   time.Time
	}
	var arrivals []arrival
	t.mu.RLock()
	for id, p := range t.peers {
		p.mu.Lock()
		ip := p.sourceIP()
		if id != dialer && ip.IsValid() {
			arrivals = append(arrivals, arrival{string(id) + "=" + ip.String(), p.in.since})
		}
		p.mu.Unlock()
	}
	t.mu.RUnlock()
	slices.SortFunc(arrivals, func(a, b arrival) int { return b.at.Compare(a.at) })
	var hints []string
	for _, a := range arrivals[:min(len(arrivals), maxHandshakeHints)] {
		hints = append(hints, a.hint)
	}
	return strings.Join(hints, ",")
}

// applyHints applies the value of headerHints. It ignores malformed elements.
func (t *Transport) applyHints(header string) {
	for hint := range strings.SplitSeq(header, ",") {
		id, address, _ := strings.Cut(hint, "=")
		if ip, err := netip.ParseAddr(address); err == nil {
			t.HintAddress(cluster.NodeID(id), ip)
		}
	}
}

// sourceIP returns the IP address from which the peer is connected, or the zero Addr if that is unknown. p.mu must be held.
func (p *peer) sourceIP() netip.Addr {
	if p.in == nil {
		return netip.Addr{}
	}
	path := p.in.path.Load()
	if path.isRelayed {
		return netip.Addr{}
	}
	address, _ := netip.ParseAddrPort(path.conn.RemoteAddr().String())
	return address.Addr()
}
