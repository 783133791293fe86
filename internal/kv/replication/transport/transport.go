package transport

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Transport is one node's connections to its peers. Its methods are safe for
// concurrent use.
type Transport struct {
	config  Config
	session string // identifies this process, to distinguish a restart from a reconnect

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	tasks  sync.WaitGroup // goroutines that may call Handler; see beginTask

	mu      sync.RWMutex
	closed  bool                     // guarded by mu
	peers   map[cluster.NodeID]*peer // guarded by mu; listed in SetPeers or connected to this node
	streams int                      // connections from peers; guarded by mu

	attempts   atomic.Uint64 // connection attempts to any peer; see headerAttempt
	refused    atomic.Uint64
	logLimiter logLimiter // for rejected inbound connections

	duplicates  duplicates
	isDuplicate atomic.Bool // a peer has found another process that runs as this node, and none has accepted this one since

	snapshots    snapshotCounters
	snapshotRate *rateLimit
	sending      chan struct{} // semaphore for outgoing snapshots
	receiving    chan struct{} // semaphore for incoming snapshots
	tunnels      chan struct{} // semaphore for the connections that this node relays
}

// New returns a Transport that has no peers yet. It must be closed.
func New(c Config) *Transport {
	c.setDefaults()
	t := &Transport{
		config:       c,
		session:      newSession(),
		peers:        map[cluster.NodeID]*peer{},
		snapshotRate: newRateLimit(),
		sending:      make(chan struct{}, c.Limits.SnapshotsOut),
		receiving:    make(chan struct{}, c.Limits.SnapshotsIn),
		tunnels:      make(chan struct{}, c.Limits.Streams),
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

func newSession() string {
	b := make([]byte, 8)
	rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// SetPeers replaces the set of peers and their host:port addresses. It closes the outbound connections to nodes that
// are no longer listed and redials nodes whose address changed. An entry for this node is ignored. It never blocks.
func (t *Transport) SetPeers(addresses map[cluster.NodeID]string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	if t.requiresTLS() {
		for _, p := range t.peers {
			p.closePlaintext()
		}
	}
	for id, p := range t.peers {
		if _, ok := addresses[id]; !ok {
			p.setAddress("")
			t.forgetLocked(p)
		}
	}
	for id, address := range addresses {
		if id == t.config.Self || address == "" {
			continue
		}
		t.peerLocked(id).setAddress(address)
	}
}

// peerLocked returns the peer with the given ID, creating it if necessary.
func (t *Transport) peerLocked(id cluster.NodeID) *peer {
	p := t.peers[id]
	if p == nil {
		p = newPeer(t, id)
		t.peers[id] = p
	}
	return p
}

// forgetLocked removes p if it is idle.
func (t *Transport) forgetLocked(p *peer) {
	if t.peers[p.id] == p && p.idle() {
		delete(t.peers, p.id)
	}
}

// peer returns the peer with that ID, or nil.
func (t *Transport) peer(id cluster.NodeID) *peer {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.peers[id]
}

// beginTask registers a task that Close waits for. It returns false if the transport is closed.
func (t *Transport) beginTask() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.closed {
		return false
	}
	t.tasks.Add(1)
	return true
}

// Send queues Raft messages for a peer. It never blocks and does not retain msgs. Messages are dropped if the queue is
// full or the node is not listed in SetPeers. Messages queued without a connection are dropped after a short time,
// since Raft has newer ones by then.
func (t *Transport) Send(to cluster.NodeID, msgs []Message) {
	if p := t.peer(to); p != nil {
		p.sendRaft(msgs)
	}
}

// Linked reports whether both connections with a peer are up, so that requests can be forwarded to it.
func (t *Transport) Linked(to cluster.NodeID) bool {
	p := t.peer(to)
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.linked()
}

// SendForward queues a request for a peer and does not retain it. An error (ErrNotConnected, ErrQueueFull, ErrTooLarge,
// ErrClosed) means that the request was not sent and never will be. Otherwise Handler.ForwardReply or
// Handler.Unreachable follows, though possibly after the caller's timeout.
func (t *Transport) SendForward(to cluster.NodeID, req *ForwardRequest) error {
	if t.ctx.Err() != nil {
		return ErrClosed
	}
	if p := t.peer(to); p != nil {
		return p.sendForward(req)
	}
	return ErrNotConnected
}

// SendForwardReply queues a reply, and retains its bytes only if they are Immutable. If it does not fit, the peer gets
// ForwardUnknown instead. Without a connection it is dropped, since the peer knows that the link broke.
func (t *Transport) SendForwardReply(to cluster.NodeID, reply *ForwardReply) {
	if p := t.peer(to); p != nil {
		p.sendReply(reply)
	}
}

// SendLeaderships queues leader announcements for a peer, or for all peers if to is empty. Announcements for a
// disconnected peer are dropped; resend them from Handler.Connected.
func (t *Transport) SendLeaderships(to cluster.NodeID, leaderships []cluster.Leadership) {
	if len(leaderships) == 0 {
		return
	}
	if to != "" {
		if p := t.peer(to); p != nil {
			p.sendLeaderships(leaderships)
		}
		return
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, p := range t.peers {
		p.sendLeaderships(leaderships)
	}
}

// Handler returns the HTTP handler for /peer/stream, /peer/relay and /peer/snapshot.
func (t *Transport) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc(streamPath, t.serveUpgrade(t.serveStream))
	mux.HandleFunc(relayPath, t.serveUpgrade(t.serveRelay))
	mux.HandleFunc(snapshotPath, t.serveSnapshot)
	return mux
}

// Close closes all connections and waits for all work in progress, including Handler calls. Queued data is discarded.
func (t *Transport) Close() {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.cancel()
	t.tasks.Wait()
}
