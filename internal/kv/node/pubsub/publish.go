package pubsub

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// messagesRequest carries messages to a peer:
//
//	RINGKV.MESSAGES kinds channel text [channel text ...]
//
// kinds has one byte per message: s for SSUBSCRIBE, n for a keyspace notification, otherwise m. The reply has one uvarint per
// message: the number of clients that received it.
const messagesRequest = "RINGKV.MESSAGES"

const (
	// maxBatchesInFlight limits the requests in flight to one peer.
	maxBatchesInFlight = 4
	// maxBatchMessages and maxBatchBytes limit one request, which always has at least one message.
	maxBatchMessages = 4096
	maxBatchBytes    = 1 << 20
	// maxQueuedBytes limits the queue for each node, including this one. Further messages are dropped.
	maxQueuedBytes = 64 << 20
	// Timeout is how long a client waits for a peer to report its number of receivers.
	Timeout = time.Second
)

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
// receivers, within about Timeout. It may run on any goroutine and must not block. If there is no node to wait
// for, Publish returns false and does not call done.
func (s *Service) Publish(m command.Message, done func(clients int)) bool {
	var c *deliveryCount
	if done != nil {
		c = &deliveryCount{done: done}
		c.pending.Store(1)
	}
	cloned, awaited := false, false
	for _, id := range s.mux.Peers() {
		if !s.mux.Linked(id) {
			continue
		}
		q := s.queue(id)
		q.mu.Lock()
		if q.unsupported || q.bytes+len(m.Text) > maxQueuedBytes && len(q.queued) > 0 {
			q.mu.Unlock()
			s.dropped.Add(1)
			continue
		}
		queued := &queuedMessage{Message: m}
		if c != nil && !q.unresponsive {
			c.pending.Add(1)
			queued.count, awaited = c, true
		}
		q.queued = append(q.queued, queued)
		q.bytes += queued.size()
		q.flush()
		if len(q.queued) > 0 { // still queued, so copy the caller's buffers
			if !cloned {
				m.Channel, m.Text, cloned = bytes.Clone(m.Channel), bytes.Clone(m.Text), true
			}
			queued.Message = m
		}
		q.mu.Unlock()
	}
	if awaited {
		c.add(0)
	}
	return awaited
}

// PublishAll sends messages to the clients of all nodes, including this one. Their contents must not be modified
// afterwards.
func (s *Service) PublishAll(messages []command.Message) {
	for _, m := range messages {
		s.Publish(m, nil)
	}
	if s.subscribers.Load() != nil && !s.inbox.post(delivery{messages: slices.Clone(messages)}) {
		s.dropped.Add(uint64(len(messages)))
	}
}
