package transport

import (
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
// connected or not listed in SetPeers.
func (t *Transport) HintAddress(id cluster.NodeID, ip netip.Addr) {
	p := t.peer(id)
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out == nil && p.address != "" {
		p.hint = ip
		p.skipBackoff()
	}
}

// Address returns the host:port for a further connection to a peer: the one that it is connected at, or else the configured one. It
// returns "" if the peer is not listed in SetPeers.
func (t *Transport) Address(id cluster.NodeID) string {
	target, _ := t.dialTarget(id)
	return target
}

// dialTarget returns the result of Address, and the peer's configured address.
func (t *Transport) dialTarget(to cluster.NodeID) (target, address string) {
	p := t.peer(to)
	if p == nil {
		return "", ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out != nil {
		return p.out.conn.RemoteAddr().String(), p.address
	}
	return p.address, p.address
}

// takeTargets returns the addresses to try in one round of dialing, and uses up the hint. The configured address comes last, because
// the address of a deleted pod is silent, so that trying it takes the whole DialTimeout.
func (p *peer) takeTargets(configured string) (targets []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ips := []netip.Addr{p.hint}
	if p.in != nil {
		ips = append(ips, remoteIP(p.in.conn))
	}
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
		if id != dialer && p.in != nil {
			arrivals = append(arrivals, arrival{string(id) + "=" + remoteIP(p.in.conn).String(), p.in.since})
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

// remoteIP returns the IP address of a connection's other end, or the zero Addr if it has none.
func remoteIP(conn net.Conn) netip.Addr {
	address, _ := netip.ParseAddrPort(conn.RemoteAddr().String())
	return address.Addr()
}
