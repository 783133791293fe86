package transport

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A node that does not reach a peer asks another one for a tunnel, with a handshake at relayPath. The relay connects only to the peer
// port of a member that it reaches directly. It then copies bytes, so TLS and the handshake in the tunnel are between the two ends.

// route is a way to reach a peer.
type route struct {
	target string // the host:port of the relay, or else of the peer
	relay  *peer  // nil for a direct connection
}

// chooseRelay returns a route to a peer through any other one that responds. Only that one knows whether it reaches the peer.
func (t *Transport) chooseRelay(to *peer) (r route, found bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	var candidates []route
	for _, p := range t.peers {
		target := p.directTarget()
		if p != to && target != "" {
			candidates = append(candidates, route{target: target, relay: p})
		}
	}
	if len(candidates) == 0 {
		return route{}, false
	}
	return candidates[rand.N(len(candidates))], true
}

// directTarget returns the host:port at which the peer responds without a relay, or "". p may be nil.
func (p *peer) directTarget() string {
	path := p.outPath()
	if path == nil || path.relay != nil || !path.canMove || path.fault() != nil {
		return ""
	}
	return path.conn.RemoteAddr().String()
}

// connectPlain opens a connection to a peer's port, without TLS.
func (t *Transport) connectPlain(ctx context.Context, to cluster.NodeID, r route) (net.Conn, error) {
	if r.relay == nil {
		ctx, cancel := context.WithTimeout(ctx, t.config.Timing.DialTimeout)
		defer cancel()
		return t.config.Dial(ctx, "tcp", r.target) // the error already names the address
	}
	tunnel, err := r.relay.dial(ctx, route{target: r.target}, relayPath, http.Header{headerRelayTo: {string(to)}})
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: fmt.Errorf("through node %s: %w", r.relay.id.Short(), err)}
	}
	return tunnel.conn, nil
}

// serveRelay handles GET /peer/relay.
func (t *Transport) serveRelay(w http.ResponseWriter, r *http.Request, from dialerInfo) *refusal {
	listed, _ := t.peer(from.node).presence()
	if listed == "" {
		return refuse(http.StatusServiceUnavailable, "node %s is not in this node's cluster map", from.node.Short())
	}
	select {
	case t.tunnels <- struct{}{}:
		defer func() { <-t.tunnels }()
	default:
		return refuse(http.StatusServiceUnavailable, "too many connections (%d) pass through this node", cap(t.tunnels))
	}
	to := cluster.NodeID(r.Header.Get(headerRelayTo))
	target := t.peer(to).directTarget()
	if target == "" { // as for every node that is down, so it is neither counted nor logged
		http.Error(w, "this node does not reach that one either", http.StatusBadGateway)
		return nil
	}
	far, err := t.connectPlain(t.ctx, to, route{target: target})
	if err != nil {
		http.Error(w, oneLine(err), http.StatusBadGateway)
		return nil
	}
	defer far.Close()
	near, refused := t.acceptPath(t.ctx, w, r, from)
	if refused != nil {
		return refused
	}
	defer near.close()
	if t.acceptHandshake(near.conn, protocolVersion, "") == nil {
		tuneStream(near.conn, t.config.Timing.SnapshotStall) // the longest that either end waits
		tuneStream(far, t.config.Timing.SnapshotStall)
		splice(t.ctx, near.conn, far)
	}
	return nil
}

// splice copies in both directions until one of them ends or ctx is done. It then closes both connections.
func splice(ctx context.Context, a, b net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var copies sync.WaitGroup
	for _, ends := range [][2]net.Conn{{a, b}, {b, a}} {
		copies.Go(func() {
			defer cancel()
			_, _ = io.Copy(ends[0], ends[1]) // the two ends report their own errors
		})
	}
	<-ctx.Done()
	a.Close()
	b.Close()
	copies.Wait()
}
