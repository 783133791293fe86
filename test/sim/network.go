package sim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// network carries frames between processes. A connection behaves like TCP: frames arrive in order or the connection
// breaks. Raft messages may also be dropped, duplicated and reordered, which Raft tolerates.
type network struct {
	w                      *world
	blockedUntil           map[[2]string]int64 // by sender and receiver: when the link is restored
	dropRate               float64             // probability that a Raft frame is dropped
	reorderRate            float64             // probability that a Raft frame is duplicated or delayed
	requests, raftMessages int                 // that nodes have sent
}

const (
	idleTimeout      = 2 * time.Second // a connection that is silent for this long is closed
	maintainInterval = 50 * time.Millisecond
)

// simTransport is a node's transport on the simulated network.
type simTransport struct {
	p      *process
	config transport.Config
	peers  map[cluster.NodeID]*peer
	closed bool
}

// peer is a node's connection state for one other node.
type peer struct {
	id           cluster.NodeID
	address      string  // "" if SetPeers did not list the peer
	out, in      *stream // nil if not connected
	lossReported bool    // the node was told that requests may be lost
	retryAt      int64
}

// stream is a one-way connection.
type stream struct {
	from, to    *process
	dead        bool
	lastHealthy int64 // last time both ends were reachable
	last        int64 // arrival time of the last frame
	queue       [][]byte
}

func (n *network) join(p *process, c transport.Config) *simTransport {
	p.transport = &simTransport{p: p, config: c, peers: map[cluster.NodeID]*peer{}}
	var keep func()
	keep = func() {
		p.transport.maintainConns()
		n.w.after(maintainInterval, p, keep)
	}
	n.w.after(maintainInterval, p, keep)
	return p.transport
}

func (n *network) blocked(from, to string) bool { return n.blockedUntil[[2]string{from, to}] > n.w.now }

// reachable reports whether a and b are both running and packets pass in both directions.
func (n *network) reachable(a, b *process) bool {
	return a.responds() && b.responds() && !n.blocked(a.m.name, b.m.name) && !n.blocked(b.m.name, a.m.name)
}

func (p *peer) linked() bool { return p.out != nil && p.in != nil }

// SetPeers implements node.Transport.
func (t *simTransport) SetPeers(addresses map[cluster.NodeID]string) {
	for _, id := range slices.Sorted(maps.Keys(t.peers)) {
		if addresses[id] == "" {
			t.peers[id].address = ""
			if s := t.peers[id].out; s != nil {
				t.p.w.after(0, nil, s.close)
			}
		}
	}
	for id, address := range addresses {
		if id != t.config.Self && address != "" {
			t.peer(id).address = address
		}
	}
}

func (t *simTransport) peer(id cluster.NodeID) *peer {
	if t.peers[id] == nil {
		t.peers[id] = &peer{id: id}
	}
	return t.peers[id]
}

// maintainConns dials disconnected peers and closes silent connections.
func (t *simTransport) maintainConns() {
	w := t.p.w
	for _, id := range slices.Sorted(maps.Keys(t.peers)) {
		p := t.peers[id]
		if s := p.out; s != nil {
			if w.network.reachable(s.from, s.to) {
				s.lastHealthy = w.now
			} else if w.now-s.lastHealthy > int64(idleTimeout) {
				s.close()
			}
			continue
		}
		if p.address == "" || w.now < p.retryAt || t.closed {
			continue
		}
		p.retryAt = w.now + int64(between(w.random("dial"), 100*time.Millisecond, time.Second))
		t.dial(p)
	}
}

// dial connects to p if it is reachable and belongs to the same cluster.
func (t *simTransport) dial(p *peer) {
	w := t.p.w
	m := w.machine(p.address)
	if m == nil || m.process == nil || m.process.node == nil || m.process.node.ID() != p.id || m.process.transport.closed {
		return
	}
	q := m.process
	if mine := t.config.ClusterID(); mine == "" || mine != q.transport.config.ClusterID() || !w.network.reachable(t.p, q) {
		return
	}
	back := q.transport.peer(t.config.Self)
	if back.in != nil {
		back.in.close()
	}
	s := &stream{from: t.p, to: q, lastHealthy: w.now}
	p.out, back.in = s, s
	for _, end := range []*peer{p, back} {
		if end.linked() {
			end.lossReported = false
		}
	}
	back.retryAt = 0
	t.config.Handler.Connected(p.id)
}

// close breaks the connection at both ends.
func (s *stream) close() {
	if s.dead {
		return
	}
	s.dead = true
	s.queue = nil
	w := s.from.w
	w.users.recordDisconnect(s.from, s.to)
	if p := s.from.transport.peers[s.to.transport.config.Self]; p != nil && p.out == s {
		linked := p.linked()
		p.out = nil
		p.reportLoss(w, s.from, linked)
	}
	if p := s.to.transport.peers[s.from.transport.config.Self]; p != nil && p.in == s {
		linked := p.linked()
		p.in = nil
		p.reportLoss(w, s.to, linked)
	}
}

// reportLoss tells the node, once per disconnection, that in-flight requests may be lost.
func (p *peer) reportLoss(w *world, owner *process, linked bool) {
	if linked && !p.lossReported {
		p.lossReported = true
		id := p.id
		w.after(between(w.random("dial"), 0, 20*time.Millisecond), owner, func() { owner.transport.config.Handler.Unreachable(id) })
	}
}

// disconnect closes the connections of a process that has exited.
func (n *network) disconnect(p *process) {
	if p.transport == nil {
		return
	}
	p.transport.closed = true
	for _, id := range slices.Sorted(maps.Keys(p.transport.peers)) {
		for _, s := range []*stream{p.transport.peers[id].out, p.transport.peers[id].in} {
			if s != nil {
				n.w.after(between(n.w.random("dial"), time.Millisecond, 20*time.Millisecond), nil, s.close)
			}
		}
	}
}

// traffic counts what a machine has sent and received.
type traffic struct{ frames, bytes int }

func (t *traffic) add(frame []byte) { t.frames, t.bytes = t.frames+1, t.bytes+len(frame) }

// send queues a frame for delivery. Raft frames may be dropped, duplicated or reordered.
func (s *stream) send(frame []byte, raft bool) {
	n := s.from.w.network
	random := n.w.random("net " + s.from.m.name + " " + s.to.m.name)
	delay := between(random, 100*time.Microsecond, 2*time.Millisecond)
	if random.IntN(20) == 0 {
		delay *= 10
	}
	if raft {
		if random.Float64() < n.dropRate {
			return
		}
		if random.Float64() < n.reorderRate {
			n.w.after(between(random, 0, 300*time.Millisecond), s.to, func() { s.deliver(bytes.Clone(frame)) })
			if random.IntN(2) == 0 {
				return
			}
		}
	}
	s.last = max(s.last+1, n.w.now+int64(delay))
	s.queue = append(s.queue, frame)
	n.w.at(s.last, s.to, s.deliverNext)
}

// deliverNext delivers the first queued frame, or retries later if the link is blocked.
func (s *stream) deliverNext() {
	n := s.from.w.network
	if s.dead || len(s.queue) == 0 {
		return
	}
	if n.blocked(s.from.m.name, s.to.m.name) {
		n.w.after(maintainInterval, s.to, s.deliverNext)
		return
	}
	frame := s.queue[0]
	s.queue = s.queue[1:]
	s.deliver(frame)
}

func (s *stream) deliver(frame []byte) {
	n := s.from.w.network
	if s.dead || s.to.transport.closed || n.blocked(s.from.m.name, s.to.m.name) {
		return
	}
	n.w.trace.Write(frame)
	s.from.m.traffic.add(frame)
	s.to.m.traffic.add(frame)
	if err := transport.Deliver(s.to.transport.config.Handler, s.from.transport.config.Self, frame); err != nil {
		n.w.fail("a frame from %s to %s cannot be read: %v", s.from.m.name, s.to.m.name, err)
	}
}

// open returns the outgoing stream to a node, or nil. A machine that has just gone down cannot send.
func (t *simTransport) open(to cluster.NodeID) *stream {
	if p := t.peers[to]; p != nil && !t.closed && !t.p.m.fs.Stopped() {
		return p.out
	}
	return nil
}

// Send implements node.Transport.
func (t *simTransport) Send(to cluster.NodeID, msgs []transport.Message) {
	t.p.w.network.raftMessages += len(msgs)
	for i := range msgs {
		switch msgs[i].Raft.GetType() {
		case raftpb.MsgHeartbeat, raftpb.MsgApp:
			t.p.w.oracle.recordLeader(t.p, msgs[i].Partition, msgs[i].Raft.GetTerm(), msgs[i].Raft.GetFrom())
		}
	}
	if s := t.open(to); s != nil {
		for _, f := range transport.EncodeRaft(msgs) {
			s.send(f, true)
		}
	}
}

// SendForward implements node.Transport.
func (t *simTransport) SendForward(to cluster.NodeID, req *transport.ForwardRequest) error {
	s := t.open(to)
	if !t.Linked(to) {
		return transport.ErrNotConnected
	}
	f, err := transport.EncodeForward(req)
	if err == nil {
		t.p.w.network.requests++
		s.send(f, false)
	}
	return err
}

// SendForwardReply implements node.Transport.
func (t *simTransport) SendForwardReply(to cluster.NodeID, reply *transport.ForwardReply) {
	if s := t.open(to); s != nil {
		s.send(transport.EncodeForwardReply(reply), false)
	}
}

// SendLeaderships implements node.Transport.
func (t *simTransport) SendLeaderships(to cluster.NodeID, updates []cluster.Leadership) {
	ids := []cluster.NodeID{to}
	if to == "" {
		ids = slices.Sorted(maps.Keys(t.peers))
	}
	for _, id := range ids {
		if s := t.open(id); s != nil {
			for _, f := range transport.EncodeLeaderships(updates) {
				s.send(f, false)
			}
		}
	}
}

// SendSnapshot implements node.Transport. It must be called from a task.
func (t *simTransport) SendSnapshot(ctx context.Context, to cluster.NodeID, header transport.SnapshotHeader, body io.Reader) error {
	w := t.p.w
	encoded, err := transport.EncodeSnapshot(&header, body)
	if err != nil {
		return err
	}
	content, err := io.ReadAll(encoded)
	if err != nil {
		return err
	}
	self, task := t.p, w.task
	err = errors.New("no answer")
	settled := false
	settle := func(verdict error) {
		if !settled {
			settled, err = true, verdict
			task.resume()
		}
	}
	w.after(10*time.Second, self, func() { settle(errors.New("the receiver does not answer")) })
	arrival := between(w.random("snapshots"), time.Millisecond, 50*time.Millisecond) + time.Duration(len(content))*100*time.Nanosecond
	w.after(arrival, nil, func() {
		p := t.peers[to]
		if p == nil || self.dead || w.machine(p.address) == nil {
			return
		}
		q := w.machine(p.address).process
		if q == nil || q.node == nil || q.node.ID() != to || !w.network.reachable(self, q) {
			w.after(0, self, func() { settle(errDown) })
			return
		}
		w.after(0, q, func() {
			q.startTask(func() {
				h, in, err := transport.DecodeSnapshot(bytes.NewReader(content))
				if err == nil {
					err = q.transport.config.Handler.Snapshot(ctx, t.config.Self, h, in)
				}
				w.after(time.Millisecond, self, func() { settle(err) })
			})
		})
	})
	task.park()
	return err
}

// Linked implements node.Transport.
func (t *simTransport) Linked(to cluster.NodeID) bool {
	return t.open(to) != nil && t.peers[to].linked()
}

// HintAddress implements node.Transport. Simulated machines have only names.
func (t *simTransport) HintAddress(cluster.NodeID, netip.Addr) {}

// Dial implements node.Transport. Simulated nodes make their further calls without sockets.
func (t *simTransport) Dial(context.Context, cluster.NodeID, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

// SetSnapshotRate implements node.Transport.
func (t *simTransport) SetSnapshotRate(int64) {}

// Stats implements node.Transport.
func (t *simTransport) Stats() transport.Stats { return transport.Stats{} }

// Handler implements node.Transport.
func (t *simTransport) Handler() http.Handler { return http.NotFoundHandler() }

// Close implements node.Transport.
func (t *simTransport) Close() { t.p.w.network.disconnect(t.p) }

func (w *world) machine(name string) *machine {
	for _, m := range w.machines {
		if m.name == name {
			return m
		}
	}
	return nil
}
