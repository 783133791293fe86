package pubsub

import (
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// Service sends messages to the other nodes and delivers theirs. It is safe for concurrent use.
type Service struct {
	service.Base
	rt  *service.Runtime
	mux *peer.Mux

	subscribers atomic.Pointer[command.Subscribers] // nil until SetSubscribers
	inbox       deliveryQueue

	mu     sync.RWMutex
	queues map[cluster.NodeID]*peerQueue // guarded by mu

	sent, received, dropped atomic.Uint64
}

// New returns a Service and registers its requests with mux.
func New(rt *service.Runtime, mux *peer.Mux) *Service {
	s := &Service{rt: rt, mux: mux, queues: map[cluster.NodeID]*peerQueue{}, inbox: deliveryQueue{wake: make(chan struct{}, 1)}}
	mux.Handle(messagesRequest, s.handleMessages)
	mux.Handle(queryRequest, s.handleQuery)
	return s
}

// Stats counts messages since the node started.
type Stats struct {
	Sent     uint64 // to other nodes, once per node
	Received uint64 // from other nodes
	Dropped  uint64 // because a node was unreachable, too slow or too old
}

// Stats returns the current counts.
func (s *Service) Stats() Stats {
	return Stats{Sent: s.sent.Load(), Received: s.received.Load(), Dropped: s.dropped.Load()}
}

// Tick implements service.Service.
func (s *Service) Tick(now int64) {
	for _, id := range s.mux.Peers() {
		s.queue(id).tick(now)
	}
}

// PeerDown implements service.Service.
func (s *Service) PeerDown(id cluster.NodeID) { s.queue(id).reset() }

// queue returns the queue for a peer, creating it if necessary.
func (s *Service) queue(to cluster.NodeID) *peerQueue {
	s.mu.RLock()
	o := s.queues[to]
	s.mu.RUnlock()
	if o != nil {
		return o
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if o = s.queues[to]; o == nil {
		o = &peerQueue{service: s, to: to}
		s.queues[to] = o
	}
	return o
}
