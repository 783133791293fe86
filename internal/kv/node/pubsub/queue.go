package pubsub

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// peerQueue holds the outgoing messages for one peer.
type peerQueue struct {
	service *Service
	to      cluster.NodeID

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
	barriers []*deliveryCount // see Service.AfterDelivery
}

func (m *queuedMessage) size() int { return len(m.Channel) + len(m.Text) }

// complete records the number of clients on the peer that received the message.
func (m *queuedMessage) complete(clients int) {
	if m.count != nil {
		m.count.add(clients)
		m.count = nil
	}
	for _, c := range m.barriers {
		c.add(0)
	}
	m.barriers = nil
}

// flush sends the queued messages, up to the in-flight limit. q.mu must be held.
func (q *peerQueue) flush() {
	for len(q.queued) > 0 && len(q.inFlight) < maxBatchesInFlight {
		msgs := q.next()
		req := q.service.mux.NewRequest(Timeout, messageArgs(msgs))
		err := q.service.mux.Call(peer.Call{To: q.to, Caller: q}, req)
		if errors.Is(err, transport.ErrQueueFull) {
			return // retried by tick
		}
		q.queued = q.queued[len(msgs):]
		for _, l := range msgs {
			q.bytes -= l.size()
		}
		if len(q.queued) == 0 {
			q.queued = nil
		}
		if err != nil {
			q.drop(msgs)
			continue
		}
		q.service.sent.Add(uint64(len(msgs)))
		q.inFlight = append(q.inFlight, messageBatch{id: req.ID, sent: q.service.rt.Clock.Monotonic(), messages: msgs})
	}
}

// next returns the messages for the next request.
func (q *peerQueue) next() []*queuedMessage {
	size := 0
	for i, l := range q.queued {
		if size += l.size(); i > 0 && (size > maxBatchBytes || i == maxBatchMessages) {
			return q.queued[:i:i]
		}
	}
	return q.queued
}

func messageArgs(msgs []*queuedMessage) [][]byte {
	kinds := make([]byte, len(msgs))
	args := make([][]byte, 2, 2+2*len(msgs))
	for i, l := range msgs {
		if kinds[i] = 'm'; l.Sharded {
			kinds[i] = 's'
		} else if l.IsNotification {
			kinds[i] = 'n'
		}
		args = append(args, l.Channel, l.Text)
	}
	args[0], args[1] = []byte(messagesRequest), kinds
	return args
}

// drop counts messages as dropped and completes them with no receivers.
func (q *peerQueue) drop(msgs []*queuedMessage) {
	q.service.dropped.Add(uint64(len(msgs)))
	completeWithZero(msgs)
}

// OnReply implements peer.Caller.
func (q *peerQueue) OnReply(c peer.Call, reply *transport.ForwardReply) {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.IndexFunc(q.inFlight, func(b messageBatch) bool { return b.id == c.ID })
	if i < 0 {
		return // dropped by reset
	}
	msgs := q.inFlight[i].messages
	q.inFlight = slices.Delete(q.inFlight, i, i+1)
	q.unresponsive = false
	if reply.Status != transport.ForwardOK {
		q.unsupported = reply.Status == transport.ForwardNotExecuted
		q.drop(msgs)
	} else {
		counts := reply.Reply
		for _, l := range msgs {
			clients, size := binary.Uvarint(counts)
			counts = counts[max(size, 0):]
			l.complete(int(clients))
		}
	}
	q.flush()
}

// OnLost implements peer.Caller. Service.PeerDown follows and drops the messages.
func (q *peerQueue) OnLost(peer.Call) {}

// reset drops the queued and in-flight messages, because the peer is unreachable.
func (q *peerQueue) reset() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, b := range q.inFlight {
		q.service.mux.Cancel(b.id)
		q.drop(b.messages)
	}
	q.drop(q.queued)
	q.queued, q.inFlight, q.bytes, q.unsupported, q.unresponsive = nil, nil, 0, false, false
}

// tick retries messages that did not fit into the transport's queue, and releases the publishers if the peer is
// unresponsive.
func (q *peerQueue) tick(now int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.flush()
	if len(q.inFlight) > 0 && now-q.inFlight[0].sent > Timeout.Nanoseconds() {
		q.unresponsive = true
		for _, b := range q.inFlight {
			completeWithZero(b.messages)
		}
		completeWithZero(q.queued)
	}
}

func completeWithZero(msgs []*queuedMessage) {
	for _, l := range msgs {
		l.complete(0)
	}
}
