package pubsub

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Clients is a command.Subscribers that has connections and a memory budget.
type Clients interface {
	// DeliverFrom is like Deliver, given the node that has published the message, or "" for this one.
	DeliverFrom(from cluster.NodeID, m command.Message) (clients int)
	// CloseSubscribers closes the connections that have subscriptions, and returns their number.
	CloseSubscribers() int
	// SubscribedFor returns at least the age of the oldest subscription, or 0 if there is none. It must not block.
	SubscribedFor() time.Duration
	// ChargeBacklog adds bytes, which may be negative, to the memory that is used for peers that do not respond. It returns the limit
	// for that memory.
	ChargeBacklog(bytes int64) (limit int64)
}

// deliveryQueue holds messages for local subscribers. A dedicated goroutine delivers them, because a message may have
// thousands of subscribers and must not block its producer.
type deliveryQueue struct {
	mu    sync.Mutex
	queue []delivery // guarded by mu
	bytes int        // size of the locally published messages in queue; guarded by mu
	// hasOverflowed is set once messages were refused for this queue; guarded by mu
	hasOverflowed bool
	wake          chan struct{}
}

// delivery is a group of messages that arrived together.
type delivery struct {
	from      cluster.NodeID // "" if published locally
	id        uint64         // request ID
	messages  []command.Message
	delivered *deliveryCount // see AfterDelivery; may be nil
	loss      string         // if not empty, why messages are missing at this point; there is no request
}

func (d *delivery) bytes() (n int) {
	for i := range d.messages {
		n += len(d.messages[i].Channel) + len(d.messages[i].Text)
	}
	return n
}

// post queues x. If the queue is full, it queues the loss instead and returns false.
func (q *deliveryQueue) post(x delivery) (accepted bool) {
	q.mu.Lock()
	isLocal := x.from == "" && len(x.messages) > 0
	accepted = !isLocal || q.bytes <= maxQueuedBytes
	switch {
	case accepted:
		q.queue = append(q.queue, x)
	case !q.hasOverflowed:
		q.queue, q.hasOverflowed = append(q.queue, delivery{loss: lostToOverflow}), true
	}
	if accepted && isLocal {
		q.bytes += x.bytes()
	}
	q.mu.Unlock()
	select {
	case q.wake <- struct{}{}:
	default:
	}
	return accepted
}

func (q *deliveryQueue) take() []delivery {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.queue
	q.queue, q.bytes, q.hasOverflowed = nil, 0, false
	return queue
}

// SetSubscribers starts delivering messages to the local clients. It must be called at most once. The package's guarantee requires
// that to implements Clients.
func (s *Service) SetSubscribers(to command.Subscribers) {
	s.subscribers.Store(&to)
	s.rt.Background(func() {
		for {
			select {
			case <-s.rt.Stopping():
				s.deliverQueued(to) // peers that are stopping too wait for the replies
				return
			case <-s.inbox.wake:
				s.deliverQueued(to)
			}
		}
	})
}

// clients returns the local clients, or nil.
func (s *Service) clients() Clients {
	to := s.subscribers.Load()
	if to == nil {
		return nil
	}
	clients, _ := (*to).(Clients)
	return clients
}

func (s *Service) subscribedFor() time.Duration {
	if clients := s.clients(); clients != nil {
		return clients.SubscribedFor()
	}
	return 0
}

// receive queues a peer's messages for delivery, after which its request gets a reply.
func (s *Service) receive(from cluster.NodeID, id uint64, messages []command.Message) {
	s.received.Add(uint64(len(messages)))
	if s.subscribers.Load() == nil || s.rt.IsStopping() {
		s.mux.Reply(from, id, make([]byte, len(messages)))
		return
	}
	s.inbox.post(delivery{from: from, id: id, messages: messages})
}

func (s *Service) deliverQueued(to command.Subscribers) {
	for _, x := range s.inbox.take() {
		s.deliver(to, x)
	}
}

func (s *Service) deliver(to command.Subscribers, x delivery) {
	if x.loss != "" {
		s.closeSubscribers(x)
		return
	}
	deliver := to.Deliver
	if clients, ok := to.(Clients); ok {
		deliver = func(m command.Message) int { return clients.DeliverFrom(x.from, m) }
	}
	var counts []byte
	for _, m := range x.messages {
		counts = binary.AppendUvarint(counts, uint64(deliver(m)))
	}
	if x.delivered != nil {
		x.delivered.add(0)
	}
	if x.from != "" {
		s.mux.Reply(x.from, x.id, counts)
	}
}

func (s *Service) closeSubscribers(x delivery) {
	clients := s.clients()
	if clients == nil {
		return
	}
	if closed := clients.CloseSubscribers(); closed > 0 {
		s.rt.Logger.Warn("closed the subscribers, because they may have missed messages", "reason", x.loss, "peer", x.from.Short(),
			"clients", closed)
	}
}
