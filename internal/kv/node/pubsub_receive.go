package node

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// A PUBSUB query is sent to all nodes with the command's arguments:
//
//	RINGKV.SUBSCRIBERS subcommand [argument ...]
const subscribersRequest = "RINGKV.SUBSCRIBERS"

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
	delivered *deliveryCount // see afterDelivery; may be nil
}

func (a *delivery) bytes() (n int) {
	for i := range a.messages {
		n += len(a.messages[i].Channel) + len(a.messages[i].Text)
	}
	return n
}

// post queues x. It returns false if the queue is full.
func (a *deliveryQueue) post(x delivery) bool {
	a.mu.Lock()
	if x.from == "" && x.delivered == nil {
		if a.bytes > maxQueuedBytes {
			a.mu.Unlock()
			return false
		}
		a.bytes += x.bytes()
	}
	a.queue = append(a.queue, x)
	a.mu.Unlock()
	select {
	case a.wake <- struct{}{}:
	default:
	}
	return true
}

func (a *deliveryQueue) take() []delivery {
	a.mu.Lock()
	defer a.mu.Unlock()
	queue := a.queue
	a.queue, a.bytes = nil, 0
	return queue
}

// SetSubscribers starts delivering messages to s. It must be called at most once.
func (n *Node) SetSubscribers(s Subscribers) {
	n.pubsub.subscribers.Store(&s)
	n.background(func() {
		for {
			select {
			case <-n.stopping:
				return
			case <-n.pubsub.inbox.wake:
			}
			for _, x := range n.pubsub.inbox.take() {
				n.deliver(s, x)
			}
		}
	})
}

func (n *Node) deliver(s Subscribers, x delivery) {
	var counts []byte
	for _, m := range x.messages {
		counts = binary.AppendUvarint(counts, uint64(s.Deliver(m)))
	}
	if x.delivered != nil {
		x.delivered.add(0)
	}
	if x.from != "" {
		n.transport.SendForwardReply(x.from, &transport.ForwardReply{ID: x.id, Status: transport.ForwardOK, Reply: counts})
	}
}

// handlePubSubRequest handles a peer's message batch or subscriber query. It returns false for any other request.
func (n *Node) handlePubSubRequest(from cluster.NodeID, req *transport.ForwardRequest) bool {
	subscribers := n.pubsub.subscribers.Load()
	answer := func(reply []byte) {
		n.transport.SendForwardReply(from, &transport.ForwardReply{ID: req.ID, Status: transport.ForwardOK, Reply: reply})
	}
	switch {
	case len(req.Args) < 2:
		return false
	case string(req.Args[0]) == subscribersRequest:
		if subscribers == nil {
			answer(nil)
		} else {
			n.background(func() { answer((*subscribers).Query(req.Args[1:])) })
		}
		return true
	case string(req.Args[0]) != messagesRequest || len(req.Args) != 2+2*len(req.Args[1]):
		return false
	}
	kinds, texts := req.Args[1], req.Args[2:]
	n.pubsub.received.Add(uint64(len(kinds)))
	if subscribers == nil {
		answer(make([]byte, len(kinds)))
		return true
	}
	x := delivery{from: from, id: req.ID, messages: make([]command.Message, len(kinds))}
	for i, kind := range kinds {
		x.messages[i] = command.Message{Channel: texts[2*i], Text: texts[2*i+1], Sharded: kind == 's'}
	}
	n.pubsub.inbox.post(x)
	return true
}

// pendingQueries tracks the unanswered subscriber queries, by request ID.
type pendingQueries struct {
	mu   sync.Mutex
	open map[uint64]chan<- []byte
}

// handleReply delivers the reply to a query, which is empty if the peer could not answer. It returns false for any
// other reply.
func (q *pendingQueries) handleReply(reply *transport.ForwardReply) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	answer, ok := q.open[reply.ID]
	if ok {
		delete(q.open, reply.ID)
		answer <- reply.Reply
	}
	return ok
}

// QuerySubscribers sends a PUBSUB query to all other nodes. It blocks, and returns the replies that arrive in time.
func (n *Node) QuerySubscribers(question [][]byte) (answers [][]byte) {
	q := &n.pubsub.queries
	var asked []uint64
	peers := *n.users.peers.Load()
	replies := make(chan []byte, len(peers))
	for _, id := range peers {
		request := n.forwards.nextID()
		q.mu.Lock()
		q.open[request] = replies
		q.mu.Unlock()
		asked = append(asked, request)
		err := n.transport.SendForward(id, &transport.ForwardRequest{
			ID: request, Proto: 2, TimeoutMs: uint32(publishTimeout.Milliseconds()), Args: append([][]byte{[]byte(subscribersRequest)}, question...),
		})
		if err != nil { // not connected
			replies <- nil
		}
	}
	defer func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		for _, request := range asked {
			delete(q.open, request)
		}
	}()
	timeout := time.NewTimer(publishTimeout)
	defer timeout.Stop()
	for range asked {
		select {
		case reply := <-replies:
			if len(reply) > 0 {
				answers = append(answers, reply)
			}
		case <-timeout.C:
			return answers
		case <-n.stopping:
			return answers
		}
	}
	return answers
}
