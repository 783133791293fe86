package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// A published message is sent from the client's node to all other nodes, in a request that is addressed to the node
// rather than to a partition:
//
//	RINGKV.MESSAGES kinds channel text [channel text ...]
//
// kinds has one byte per message: s for SSUBSCRIBE, otherwise m. The reply has one uvarint per message: the number of
// clients that received it. Nodes therefore do not track each other's subscriptions, and there is no state to repair
// after a broken connection.
//
// Only a few requests per peer are in flight, and each carries all messages queued since the last one. A single message
// is thus sent immediately, and thousands cost little more than their bytes. Messages are not stored: a disconnected
// node misses them. Versions without pub/sub reply that the request was not executed, and are skipped until they
// reconnect.
const messagesRequest = "RINGKV.MESSAGES"

const (
	// maxBatchesInFlight limits the requests in flight to one peer.
	requestsAtOnce = 4
	// maxBatchMessages and maxBatchBytes limit one request, which always has at least one message.
	messagesAtOnce = 4096
	messageBytes   = 1 << 20
	// maxQueuedBytes limits the queue for each node, including this one. Further messages are dropped.
	waitingBytes = 64 << 20
	// publishTimeout is how long a client waits for a peer to report its number of receivers.
	messagePatience = time.Second
)

// Subscribers is the set of local pub/sub clients. It must be safe for concurrent use.
type Subscribers interface {
	// Deliver sends m to the matching subscribers and returns the number of deliveries. It must not retain m.
	Deliver(m command.Message) (clients int)
	// Query answers a PUBSUB subcommand, given its arguments, for the local clients.
	About(question [][]byte) (reply []byte)
}

// pubsub is the node's pub/sub state.
type messages struct {
	subscribers atomic.Pointer[Subscribers] // nil until SetSubscribers
	arrived     arrived
	questions   questions

	mu sync.RWMutex
	to map[cluster.NodeID]*outgoing // guarded by mu

	sent, received, dropped atomic.Uint64
}

// peerQueue holds the outgoing messages for one peer.
type outgoing struct {
	mu      sync.Mutex
	waiting []*letter // not sent yet
	bytes   int       // size of queued
	bundles []bundle  // oldest first
	deaf    bool      // the peer's version has no pub/sub
	// unresponsive is set when the peer times out. Publishers do not wait for it until it replies again.
	late bool
}

// messageBatch is a request in flight.
type bundle struct {
	id      uint64
	sent    int64 // monotonic
	letters []*letter
}

// queuedMessage is a message addressed to one peer.
type letter struct {
	command.Message
	count   *count   // nil if no publisher is waiting
	awaited []*count // see afterDelivery
}

func (l *letter) size() int { return len(l.Channel) + len(l.Text) }

// complete records the number of clients on the peer that received the message.
func (l *letter) counted(clients int) {
	if l.count != nil {
		l.count.add(clients)
		l.count = nil
	}
	for _, c := range l.awaited {
		c.add(0)
	}
	l.awaited = nil
}

// deliveryCount sums the receivers of a message, and calls done when all nodes have reported.
type count struct {
	clients atomic.Int64
	open    atomic.Int32
	done    func(clients int)
}

func (c *count) add(clients int) {
	c.clients.Add(int64(clients))
	if c.open.Add(-1) == 0 {
		c.done(int(c.clients.Load()))
	}
}

// Publish sends a message to the clients of all other nodes. If done is not nil, it is called once with the number of
// receivers, within about publishTimeout. It may run on any goroutine and must not block. If there is no node to wait
// for, Publish returns false and does not call done.
func (n *Node) Publish(m command.Message, done func(clients int)) bool {
	var c *count
	if done != nil {
		c = &count{done: done}
		c.open.Store(1)
	}
	kept, asked := false, false
	for _, id := range *n.users.peers.Load() {
		if !n.transport.Linked(id) {
			continue
		}
		o := n.outgoing(id)
		o.mu.Lock()
		if o.deaf || o.bytes+len(m.Text) > waitingBytes && len(o.waiting) > 0 {
			o.mu.Unlock()
			n.messages.dropped.Add(1)
			continue
		}
		l := &letter{Message: m}
		if c != nil && !o.late {
			c.open.Add(1)
			l.count, asked = c, true
		}
		o.waiting = append(o.waiting, l)
		o.bytes += l.size()
		n.sendMessages(id, o)
		if len(o.waiting) > 0 { // still queued, so copy the caller's buffers
			if !kept {
				m.Channel, m.Text, kept = bytes.Clone(m.Channel), bytes.Clone(m.Text), true
			}
			l.Message = m
		}
		o.mu.Unlock()
	}
	if asked {
		c.add(0)
	}
	return asked
}

// PublishAll sends messages to the clients of all nodes, including this one. Their contents must not be modified
// afterwards.
func (n *Node) PublishAll(messages []command.Message) {
	for _, m := range messages {
		n.Publish(m, nil)
	}
	if n.messages.subscribers.Load() != nil && !n.messages.arrived.post(arrival{messages: slices.Clone(messages)}) {
		n.messages.dropped.Add(uint64(len(messages)))
	}
}

func (n *Node) outgoing(to cluster.NodeID) *outgoing {
	s := &n.messages
	s.mu.RLock()
	o := s.to[to]
	s.mu.RUnlock()
	if o != nil {
		return o
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if o = s.to[to]; o == nil {
		if s.to == nil {
			s.to = map[cluster.NodeID]*outgoing{}
		}
		o = new(outgoing)
		s.to[to] = o
	}
	return o
}

// sendMessages sends a peer's queued messages, up to the in-flight limit. o.mu must be held.
func (n *Node) sendMessages(to cluster.NodeID, o *outgoing) {
	for len(o.waiting) > 0 && len(o.bundles) < requestsAtOnce {
		letters := o.next()
		id := n.forwards.number()
		err := n.transport.SendForward(to, &transport.ForwardRequest{
			ID: id, Proto: 2, TimeoutMs: uint32(messagePatience.Milliseconds()), Args: messageArgs(letters),
		})
		if errors.Is(err, transport.ErrQueueFull) {
			return // retried by housekeeping
		}
		o.waiting = o.waiting[len(letters):]
		for _, l := range letters {
			o.bytes -= l.size()
		}
		if len(o.waiting) == 0 {
			o.waiting = nil
		}
		if err != nil {
			n.giveUp(letters)
			continue
		}
		n.messages.sent.Add(uint64(len(letters)))
		o.bundles = append(o.bundles, bundle{id: id, sent: n.clock.Monotonic(), letters: letters})
	}
}

// next returns the messages for the next request.
func (o *outgoing) next() []*letter {
	size := 0
	for i, l := range o.waiting {
		if size += l.size(); i > 0 && (size > messageBytes || i == messagesAtOnce) {
			return o.waiting[:i:i]
		}
	}
	return o.waiting
}

func messageArgs(letters []*letter) [][]byte {
	kinds := make([]byte, len(letters))
	args := make([][]byte, 2, 2+2*len(letters))
	for i, l := range letters {
		if kinds[i] = 'm'; l.Sharded {
			kinds[i] = 's'
		}
		args = append(args, l.Channel, l.Text)
	}
	args[0], args[1] = []byte(messagesRequest), kinds
	return args
}

// dropMessages counts messages as dropped and completes them with no receivers.
func (n *Node) giveUp(letters []*letter) {
	n.messages.dropped.Add(uint64(len(letters)))
	for _, l := range letters {
		l.counted(0)
	}
}

// handlePubSubReply handles the reply to a message batch or subscriber query. It returns false for any other reply.
func (n *Node) heardOfMessages(from cluster.NodeID, reply *transport.ForwardReply) bool {
	o := n.outgoing(from)
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.IndexFunc(o.bundles, func(b bundle) bool { return b.id == reply.ID })
	if i < 0 {
		return n.messages.questions.answered(reply)
	}
	letters := o.bundles[i].letters
	o.bundles = slices.Delete(o.bundles, i, i+1)
	o.late = false
	if reply.Status != transport.ForwardOK {
		o.deaf = reply.Status == transport.ForwardNotExecuted
		n.giveUp(letters)
	} else {
		counts := reply.Reply
		for _, l := range letters {
			clients, size := binary.Uvarint(counts)
			counts = counts[max(size, 0):]
			l.counted(int(clients))
		}
	}
	n.sendMessages(from, o)
	return true
}

// dropPeerMessages drops the queued and in-flight messages for an unreachable peer.
func (n *Node) lostMessages(to cluster.NodeID) {
	o := n.outgoing(to)
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.bundles {
		n.giveUp(b.letters)
	}
	n.giveUp(o.waiting)
	o.waiting, o.bundles, o.bytes, o.deaf, o.late = nil, nil, 0, false, false
}

// tickPubSub retries messages that did not fit into the send queue, and releases publishers that wait for unresponsive
// peers.
func (n *Node) lookAfterMessages(now int64) {
	for _, id := range *n.users.peers.Load() {
		o := n.outgoing(id)
		o.mu.Lock()
		n.sendMessages(id, o)
		if len(o.bundles) > 0 && now-o.bundles[0].sent > messagePatience.Nanoseconds() {
			o.late = true
			for _, b := range o.bundles {
				countNone(b.letters)
			}
			countNone(o.waiting)
		}
		o.mu.Unlock()
	}
}

func countNone(letters []*letter) {
	for _, l := range letters {
		l.counted(0)
	}
}
