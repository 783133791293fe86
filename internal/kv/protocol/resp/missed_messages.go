package resp

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// A subscriber gets every message, or its connection closes. Package pubsub finds out when messages are missing; these methods
// implement its Clients.

// CloseSubscribers closes the connections that have subscriptions, and returns their number.
func (p peerQueries) CloseSubscribers() (closed int) {
	for _, c := range p.server.openConns() {
		if p.receivesMessages(c) && c.closeAfterReplies() {
			closed++
		}
	}
	return closed
}

// receivesMessages reports whether a client subscribes to anything but invalidations, which this node's tracker produces.
func (s *subscriptions) receivesMessages(c *conn) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	count := 0
	for kind := range numSubscriptionKinds {
		count += len(c.positions[kind])
	}
	if _, ok := c.positions[kindChannel][invalidationChannel]; ok {
		count--
	}
	return count > 0
}

// SubscribedFor returns at least the age of the oldest subscription, or 0 if there is none.
func (s *subscriptions) SubscribedFor() time.Duration {
	if since := s.since.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

// ChargeBacklog accounts for the messages that are kept for other nodes, and returns their limit. The other half of the memory for
// unread messages is left to this node's clients.
func (p peerQueries) ChargeBacklog(bytes int64) (limit int64) {
	p.server.options.Budget.Add(budget.Backlog, bytes)
	return p.server.backlogLimit() / 2
}
