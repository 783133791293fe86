package pubsub

import (
	"encoding/binary"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// deliveryQueue holds messages for local subscribers. A dedicated goroutine delivers them, because a message may have
// thousands of subscribers and must not block its producer.
type deliveryQueue struct {
	mu    sync.Mutex
	queue []delivery // guarded by mu
	bytes int        // size of the locally published messages in queue; guarded by mu
	wake  chan struct{}
}

// delivery is a group of messages that arrived together.
type delivery struct {
	from      cluster.NodeID // "" if published locally
	id        uint64         // request ID
	messages  []command.Message
	delivered *deliveryCount // see AfterDelivery; may be nil
}

func (d *delivery) bytes() (n int) {
	for i := range d.messages {
		n += len(d.messages[i].Channel) + len(d.messages[i].Text)
	}
	return n
}

// post queues x. It returns false if the queue is full.
func (q *deliveryQueue) post(x delivery) bool {
	q.mu.Lock()
	if x.from == "" && x.delivered == nil {
		if q.bytes > maxQueuedBytes {
			q.mu.Unlock()
			return false
		}
		q.bytes += x.bytes()
	}
	q.queue = append(q.queue, x)
	q.mu.Unlock()
	select {
	case q.wake <- struct{}{}:
	default:
	}
	return true
}

func (q *deliveryQueue) take() []delivery {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.queue
	q.queue, q.bytes = nil, 0
	return queue
}

// SetSubscribers starts delivering messages to the local clients. It must be called at most once.
func (s *Service) SetSubscribers(to command.Subscribers) {
	s.subscribers.Store(&to)
	s.rt.Background(func() {
		for {
			select {
			case <-s.rt.Stopping():
				return
			case <-s.inbox.wake:
			}
			for _, x := range s.inbox.take() {
				s.deliver(to, x)
			}
		}
	})
}

func (s *Service) deliver(to command.Subscribers, x delivery) {
	var counts []byte
	for _, m := range x.messages {
		counts = binary.AppendUvarint(counts, uint64(to.Deliver(m)))
	}
	if x.delivered != nil {
		x.delivered.add(0)
	}
	if x.from != "" {
		s.mux.Reply(x.from, x.id, counts)
	}
}

// handleMessages serves messagesRequest.
func (s *Service) handleMessages(from cluster.NodeID, req *transport.ForwardRequest) bool {
	if len(req.Args) < 2 || len(req.Args) != 2+2*len(req.Args[1]) {
		return false
	}
	kinds, texts := req.Args[1], req.Args[2:]
	s.received.Add(uint64(len(kinds)))
	if s.subscribers.Load() == nil {
		s.mux.Reply(from, req.ID, make([]byte, len(kinds)))
		return true
	}
	x := delivery{from: from, id: req.ID, messages: make([]command.Message, len(kinds))}
	for i, kind := range kinds {
		x.messages[i] = command.Message{
			Channel: texts[2*i], Text: texts[2*i+1], Sharded: kind == 's', IsNotification: kind == 'n', IsRemote: true,
		}
	}
	s.inbox.post(x)
	return true
}
