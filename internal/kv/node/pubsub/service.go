package pubsub

import (
	"slices"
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

	mu           sync.Mutex // guards the following fields and the streams
	session      uint64     // see sessionID
	backlog      backlog
	backlogLimit int64     // bytes, for peers that do not respond
	streams      []*stream // one for each of mux.Peers, in that order
	isLeaving    bool

	charged int64 // see Clients.ChargeBacklog; owned by Tick

	sourcesMu sync.Mutex
	sources   map[cluster.NodeID]*source // guarded by sourcesMu
	checkedAt int64                      // monotonic; guarded by sourcesMu

	sent, received, dropped atomic.Uint64
}

// New returns a Service and registers its requests with mux.
func New(rt *service.Runtime, mux *peer.Mux) *Service {
	s := &Service{
		rt: rt, mux: mux, inbox: deliveryQueue{wake: make(chan struct{}, 1)},
		backlog: newBacklog(), backlogLimit: maxQueuedBytes, sources: map[cluster.NodeID]*source{},
	}
	mux.Handle(resumeRequest, s.handleResume)
	mux.Handle(batchRequest, s.handleBatch)
	mux.Handle(unnumberedRequest, s.handleUnnumbered)
	mux.Handle(queryRequest, s.handleQuery)
	return s
}

// Stats counts messages since the node started.
type Stats struct {
	Sent     uint64 // to other nodes, once per node
	Received uint64 // from other nodes
	Dropped  uint64 // because a node was unreachable or slow for too long
}

// Stats returns the current counts.
func (s *Service) Stats() Stats {
	return Stats{Sent: s.sent.Load(), Received: s.received.Load(), Dropped: s.dropped.Load()}
}

// Tick implements service.Service.
func (s *Service) Tick(now int64) {
	s.checkSources(now)
	s.mu.Lock()
	if s.subscribers.Load() != nil || s.backlog.end() > 1 { // a node without clients and messages has no stream to announce
		s.flush(s.rt.Clock.Monotonic())
	}
	for _, st := range s.streams {
		st.checkTimeout(now)
	}
	kept := min(s.backlog.bytes, s.backlogLimit) // the rest is on its way to responsive peers
	s.mu.Unlock()
	s.chargeBacklog(kept)
}

// chargeBacklog records the backlog's size in the memory budget, and adapts its limit to that.
func (s *Service) chargeBacklog(bytes int64) {
	clients := s.clients()
	if clients == nil {
		return
	}
	limit := clients.ChargeBacklog(bytes - s.charged)
	s.charged = bytes
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backlogLimit = min(limit, maxQueuedBytes)
}

// PeerDown implements service.Service.
func (s *Service) PeerDown(id cluster.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, st := range s.streams {
		if st.to == id {
			st.interrupt()
		}
	}
}

// Close implements service.Service.
func (s *Service) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, st := range s.streams {
		st.interrupt()
	}
}

// sessionID returns the number that tells this process from earlier ones of the node. s.mu must be held.
func (s *Service) sessionID() uint64 {
	if s.session == 0 {
		s.session = s.mux.NextID()
	}
	return s.session
}

// updateStreams gives each peer a stream, and ends the streams of former peers. s.mu must be held.
func (s *Service) updateStreams() {
	peers := s.mux.Peers()
	if slices.EqualFunc(s.streams, peers, func(st *stream, id cluster.NodeID) bool { return st.to == id }) {
		return
	}
	streams := make([]*stream, len(peers))
	for _, st := range s.streams {
		if i, ok := slices.BinarySearch(peers, st.to); ok {
			streams[i] = st
		} else {
			st.interrupt()
		}
	}
	for i, id := range peers {
		if streams[i] == nil {
			streams[i] = &stream{service: s, to: id, confirmed: s.backlog.first, next: s.backlog.first}
		}
	}
	s.streams = streams
}
