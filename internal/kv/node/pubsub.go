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
	maxBatchesInFlight = 4
	// maxBatchMessages and maxBatchBytes limit one request, which always has at least one message.
	maxBatchMessages = 4096
	maxBatchBytes    = 1 << 20
	// maxQueuedBytes limits the queue for each node, including this one. Further messages are dropped.
	maxQueuedBytes = 64 << 20
	// publishTimeout is how long a client waits for a peer to report its number of receivers.
	publishTimeout = time.Second
)

// Subscribers is the set of local pub/sub clients. It must be safe for concurrent use.
type Subscribers interface {
	// Deliver sends m to the matching subscribers and returns the number of deliveries. It must not retain m.
	Deliver(m command.Message) (clients int)
	// Query answers a PUBSUB subcommand, given its arguments, for the local clients.
	Query(question [][]byte) (reply []byte)
}

// pubsub is the node's pub/sub state.
type pubsub struct {
	subscribers atomic.Pointer[Subscribers] // nil until SetSubscribers
	inbox       deliveryQueue
	queries     pendingQueries

	mu    sync.RWMutex
	peers map[cluster.NodeID]*peerQueue // guarded by mu

	sent, received, dropped atomic.Uint64
}

// peerQueue holds the outgoing messages for one peer.
type peerQueue struct {
	mu          sync.Mutex
	queued      []*queuedMessage // not sent yet
	bytes       int              // size of queued
	inFlight    []messageBatch   // oldest first
	unsupported bool             // the peer's version has no pub/sub
	// unresponsive is set when the peer times out. Publishers do not wait for it until it replies again.
	unresponsive bool
}

// messageBatch is a request in flight.
type messageBatch struct {
	id       uint64
	sent     int64 // monotonic
	messages []*queuedMessage
}

// queuedMessage is a message addressed to one peer.
type queuedMessage struct {
	command.Message
	count    *deliveryCount   // nil if no publisher is waiting
	barriers []*deliveryCount // see afterDelivery
}

func (l *queuedMessage) size() int { return len(l.Channel) + len(l.Text) }

// complete records the number of clients on the peer that received the message.
func (l *queuedMessage) complete(clients int) {
	if l.count != nil {
		l.count.add(clients)
		l.count = nil
	}
	for _, c := range l.barriers {
		c.add(0)
	}
	l.barriers = nil
}

// deliveryCount sums the receivers of a message, and calls done when all nodes have reported.
type deliveryCount struct {
	clients atomic.Int64
	pending atomic.Int32
	done    func(clients int)
}

func (c *deliveryCount) add(clients int) {
	c.clients.Add(int64(clients))
	if c.pending.Add(-1) == 0 {
		c.done(int(c.clients.Load()))
	}
}

// Publish sends a message to the clients of all other nodes. If done is not nil, it is called once with the number of
// receivers, within about publishTimeout. It may run on any goroutine and must not block. If there is no node to wait
// for, Publish returns false and does not call done.
func (n *Node) Publish(m command.Message, done func(clients int)) bool {
	var c *deliveryCount
	if done != nil {
		c = &deliveryCount{done: done}
		c.pending.Store(1)
	}
	kept, asked := false, false
	for _, id := range *n.users.peers.Load() {
		if !n.transport.Linked(id) {
			continue
		}
		o := n.peerQueue(id)
		o.mu.Lock()
		if o.unsupported || o.bytes+len(m.Text) > maxQueuedBytes && len(o.queued) > 0 {
			o.mu.Unlock()
			n.pubsub.dropped.Add(1)
			continue
		}
		l := &queuedMessage{Message: m}
		if c != nil && !o.unresponsive {
			c.pending.Add(1)
			l.count, asked = c, true
		}
		o.queued = append(o.queued, l)
		o.bytes += l.size()
		n.sendMessages(id, o)
		if len(o.queued) > 0 { // still queued, so copy the caller's buffers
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
	if n.pubsub.subscribers.Load() != nil && !n.pubsub.inbox.post(delivery{messages: slices.Clone(messages)}) {
		n.pubsub.dropped.Add(uint64(len(messages)))
	}
}

func (n *Node) peerQueue(to cluster.NodeID) *peerQueue {
	s := &n.pubsub
	s.mu.RLock()
	o := s.peers[to]
	s.mu.RUnlock()
	if o != nil {
		return o
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if o = s.peers[to]; o == nil {
		if s.peers == nil {
			s.peers = map[cluster.NodeID]*peerQueue{}
		}
		o = new(peerQueue)
		s.peers[to] = o
	}
	return o
}

// sendMessages sends a peer's queued messages, up to the in-flight limit. o.mu must be held.
func (n *Node) sendMessages(to cluster.NodeID, o *peerQueue) {
	for len(o.queued) > 0 && len(o.inFlight) < maxBatchesInFlight {
		msgs := o.next()
		id := n.forwards.nextID()
		err := n.transport.SendForward(to, &transport.ForwardRequest{
			ID: id, Proto: 2, TimeoutMs: uint32(publishTimeout.Milliseconds()), Args: messageArgs(msgs),
		})
		if errors.Is(err, transport.ErrQueueFull) {
			return // retried by housekeeping
		}
		o.queued = o.queued[len(msgs):]
		for _, l := range msgs {
			o.bytes -= l.size()
		}
		if len(o.queued) == 0 {
			o.queued = nil
		}
		if err != nil {
			n.dropMessages(msgs)
			continue
		}
		n.pubsub.sent.Add(uint64(len(msgs)))
		o.inFlight = append(o.inFlight, messageBatch{id: id, sent: n.clock.Monotonic(), messages: msgs})
	}
}

// next returns the messages for the next request.
func (o *peerQueue) next() []*queuedMessage {
	size := 0
	for i, l := range o.queued {
		if size += l.size(); i > 0 && (size > maxBatchBytes || i == maxBatchMessages) {
			return o.queued[:i:i]
		}
	}
	return o.queued
}

func messageArgs(msgs []*queuedMessage) [][]byte {
	kinds := make([]byte, len(msgs))
	args := make([][]byte, 2, 2+2*len(msgs))
	for i, l := range msgs {
		if kinds[i] = 'm'; l.Sharded {
			kinds[i] = 's'
		}
		args = append(args, l.Channel, l.Text)
	}
	args[0], args[1] = []byte(messagesRequest), kinds
	return args
}

// dropMessages counts messages as dropped and completes them with no receivers.
func (n *Node) dropMessages(msgs []*queuedMessage) {
	n.pubsub.dropped.Add(uint64(len(msgs)))
	for _, l := range msgs {
		l.complete(0)
	}
}

// handlePubSubReply handles the reply to a message batch or subscriber query. It returns false for any other reply.
func (n *Node) handlePubSubReply(from cluster.NodeID, reply *transport.ForwardReply) bool {
	o := n.peerQueue(from)
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.IndexFunc(o.inFlight, func(b messageBatch) bool { return b.id == reply.ID })
	if i < 0 {
		return n.pubsub.queries.handleReply(reply)
	}
	msgs := o.inFlight[i].messages
	o.inFlight = slices.Delete(o.inFlight, i, i+1)
	o.unresponsive = false
	if reply.Status != transport.ForwardOK {
		o.unsupported = reply.Status == transport.ForwardNotExecuted
		n.dropMessages(msgs)
	} else {
		counts := reply.Reply
		for _, l := range msgs {
			clients, size := binary.Uvarint(counts)
			counts = counts[max(size, 0):]
			l.complete(int(clients))
		}
	}
	n.sendMessages(from, o)
	return true
}

// dropPeerMessages drops the queued and in-flight messages for an unreachable peer.
func (n *Node) dropPeerMessages(to cluster.NodeID) {
	o := n.peerQueue(to)
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.inFlight {
		n.dropMessages(b.messages)
	}
	n.dropMessages(o.queued)
	o.queued, o.inFlight, o.bytes, o.unsupported, o.unresponsive = nil, nil, 0, false, false
}

// tickPubSub retries messages that did not fit into the send queue, and releases publishers that wait for unresponsive
// peers.
func (n *Node) tickPubSub(now int64) {
	for _, id := range *n.users.peers.Load() {
		o := n.peerQueue(id)
		o.mu.Lock()
		n.sendMessages(id, o)
		if len(o.inFlight) > 0 && now-o.inFlight[0].sent > publishTimeout.Nanoseconds() {
			o.unresponsive = true
			for _, b := range o.inFlight {
				completeWithZero(b.messages)
			}
			completeWithZero(o.queued)
		}
		o.mu.Unlock()
	}
}

func completeWithZero(msgs []*queuedMessage) {
	for _, l := range msgs {
		l.complete(0)
	}
}
