package pubsub

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const (
	// maxBatchesInFlight limits the requests in flight to one peer.
	maxBatchesInFlight = 4
	// maxBatchMessages and maxBatchBytes limit one request, unless it has only one message.
	maxBatchMessages = 4096
	maxBatchBytes    = 1 << 20
	// maxQueuedBytes limits the backlog, and the queue for this node's own subscribers.
	maxQueuedBytes = 64 << 20
	// maxBacklogAge is how long messages are kept for a peer that does not respond.
	maxBacklogAge = time.Minute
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
	if len(s.mux.Peers()) == 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.backlog.skip(s.rt.Clock.Monotonic()) // a node that is just joining must learn that it has missed the message
		return false
	}
	data := slices.Concat(m.Channel, m.Text)
	m.Channel, m.Text = data[:len(m.Channel)], data[len(m.Channel):]
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.send(m)
	if done == nil {
		return false
	}
	return s.awaitPeers(&deliveryCount{done: done}, now)
}

// PublishAll sends messages to the clients of all nodes, including this one. Their contents must not be modified
// afterwards.
func (s *Service) PublishAll(messages []command.Message) {
	s.mu.Lock()
	s.send(messages...)
	s.mu.Unlock()
	if s.subscribers.Load() != nil && !s.inbox.post(delivery{messages: slices.Clone(messages)}) {
		s.dropped.Add(uint64(len(messages)))
	}
}

// LoseMessages has all nodes close their subscribers, because this node cannot publish messages that it may owe them.
func (s *Service) LoseMessages() {
	if s.subscribers.Load() == nil {
		return // a simulation
	}
	s.reportLoss("", lostWithLeader)
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.rt.Clock.Monotonic()
	s.backlog.skip(now)
	s.flush(now)
}

// send adds messages to the backlog and sends them to the peers. It returns the time. s.mu must be held.
func (s *Service) send(messages ...command.Message) (now int64) {
	now = s.rt.Clock.Monotonic()
	for _, m := range messages {
		s.backlog.add(m, now)
	}
	s.flush(now)
	return now
}

// awaitPeers makes count wait until the responsive peers have delivered all messages so far, and reports whether there are any such
// peers. s.mu must be held.
func (s *Service) awaitPeers(count *deliveryCount, now int64) (waits bool) {
	for _, st := range s.streams {
		waits = st.await(count, now) || waits
	}
	return waits
}

// flush sends the backlog to all peers. s.mu must be held.
func (s *Service) flush(now int64) {
	s.updateStreams()
	for _, st := range s.streams {
		st.flush(now)
	}
	s.trim(now)
}

// trim drops the messages that no peer needs, and the oldest ones while the backlog exceeds a limit. s.mu must be held.
func (s *Service) trim(now int64) {
	b := &s.backlog
	needed, awaited := b.end(), b.end() // by any peer, and by a responsive one
	for _, st := range s.streams {
		needed = min(needed, st.confirmed)
		if st.isResponsive() {
			awaited = min(awaited, st.confirmed)
		}
	}
	for b.first < needed {
		b.dropOldest()
	}
	for b.first < awaited && (b.bytes > s.backlogLimit || now-b.entries[0].at > maxBacklogAge.Nanoseconds()) {
		s.dropOldest()
	}
	for len(b.entries) > 1 && b.bytes > maxQueuedBytes {
		s.dropOldest()
	}
}

// dropOldest drops a message that a peer has not confirmed. s.mu must be held.
func (s *Service) dropOldest() {
	for _, st := range s.streams {
		if st.next <= s.backlog.first {
			s.dropped.Add(1)
		}
	}
	s.backlog.dropOldest()
}
