package pubsub

import (
	"bytes"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// closed stands for the end of a connection among the messages that a subscriber has received.
const closed = "(closed)"

// network connects a publishing node with a subscribing one. The test moves time and frames, all on one goroutine.
type network struct {
	now    int64
	random *rand.Rand
	isUp   bool

	publisher, subscriber *process
}

// process is one run of a node. It implements peer.Transport and Clients.
type process struct {
	*Service
	net    *network
	frames []func() // on their way to the other node

	subscribedAt int64 // 0 without a subscriber
	got          []string
	used, limit  int64 // of the backlog
}

func newNetwork(t *testing.T) *network {
	t.Parallel()
	return startNetwork(1)
}

func startNetwork(seed uint64) *network {
	n := &network{now: 1, random: rand.New(rand.NewPCG(seed, 0)), isUp: true}
	n.publisher, n.subscriber = n.start("publisher", "subscriber"), n.start("subscriber", "publisher")
	n.subscriber.subscribedAt = n.now
	n.pass(time.Second)
	return n
}

func (n *network) Monotonic() int64  { return n.now }
func (n *network) WallMillis() int64 { return n.now / 1e6 }

func (n *network) start(id, other cluster.NodeID) *process {
	p := &process{net: n, limit: maxQueuedBytes}
	rt := service.NewRuntime(nil)
	rt.ID, rt.Clock, rt.Logger = id, n, slog.New(slog.DiscardHandler)
	mux := peer.NewMux(p, n.random.Uint64())
	mux.SetPeers([]cluster.NodeID{other})
	p.Service = New(rt, mux)
	p.subscribers.Store(new(command.Subscribers(p)))
	return p
}

// crash replaces a process with a new one. The link stays down.
func (n *network) crash(p **process) {
	n.cut()
	*p = n.start((*p).rt.ID, (*p).other().rt.ID)
}

func (n *network) cut() {
	n.isUp = false
	for _, p := range []*process{n.publisher, n.subscriber} {
		p.frames = nil
		p.mux.PeerDown(p.other().rt.ID)
		p.PeerDown(p.other().rt.ID)
	}
}

func (n *network) heal() {
	n.isUp = true
	n.pass(time.Second)
}

// settle moves frames until none are left.
func (n *network) settle() {
	for moved := true; moved; {
		moved = n.publisher.sendFrame()
		moved = n.subscriber.sendFrame() || moved
	}
}

func (n *network) tick() {
	n.now += (100 * time.Millisecond).Nanoseconds()
	n.publisher.Tick(n.now)
	n.subscriber.Tick(n.now)
}

func (n *network) pass(d time.Duration) {
	for range d / (100 * time.Millisecond) {
		n.tick()
		n.settle()
	}
}

func (n *network) publish(texts ...string) {
	for _, text := range texts {
		n.now++
		n.publisher.Publish(command.Message{Channel: []byte("c"), Text: []byte(text)}, nil)
	}
}

func (p *process) other() *process {
	if p == p.net.publisher {
		return p.net.subscriber
	}
	return p.net.publisher
}

// sendFrame moves one frame, if there is one, and lets the other node deliver its messages.
func (p *process) sendFrame() (hadFrame bool) {
	if hadFrame = len(p.frames) > 0; hadFrame {
		arrive := p.frames[0]
		p.frames = p.frames[1:]
		arrive()
	}
	p.other().deliverQueued(p.other())
	return hadFrame || len(p.other().frames) > 0
}

func (p *process) Linked(cluster.NodeID) bool { return p.net.isUp }

func (p *process) SendForward(_ cluster.NodeID, req *transport.ForwardRequest) error {
	if !p.net.isUp {
		return transport.ErrNotConnected
	}
	sent := *req
	sent.Args = slices.Clone(req.Args)
	for i, arg := range sent.Args {
		sent.Args[i] = bytes.Clone(arg)
	}
	p.frames = append(p.frames, func() { p.other().mux.DispatchRequest(p.rt.ID, &sent) })
	return nil
}

func (p *process) SendForwardReply(_ cluster.NodeID, reply *transport.ForwardReply) {
	if p.net.isUp {
		p.frames = append(p.frames, func() { p.other().mux.DispatchReply(p.rt.ID, reply) })
	}
}

func (p *process) Deliver(m command.Message) int {
	p.got = append(p.got, string(m.Text))
	return 1
}

func (p *process) DeliverFrom(_ cluster.NodeID, m command.Message) int { return p.Deliver(m) }

func (p *process) Query([][]byte) []byte { return nil }

func (p *process) CloseSubscribers() int {
	p.got = append(p.got, closed)
	return 1
}

func (p *process) SubscribedFor() time.Duration {
	if p.subscribedAt == 0 {
		return 0
	}
	return time.Duration(p.net.now - p.subscribedAt)
}

func (p *process) ChargeBacklog(bytes int64) int64 {
	p.used += bytes
	return p.limit
}
