package indexes

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// SkipWaits acts as if the node's indexes had waited long enough for memory, and for their definitions to come back.
func (s *Service) SkipWaits() {
	for _, x := range s.local.all() {
		x.wantedAt.Add(-keepUnwanted.Nanoseconds())
		if since := x.build.blockedSince.Load(); since != 0 {
			x.build.blockedSince.CompareAndSwap(since, since-maxMemoryWait.Nanoseconds())
		}
	}
}

// AdmitAll makes the node accept every index, as if its estimates were too low.
func (s *Service) AdmitAll() {
	s.config.Status = func(context.Context) (*cluster.NodeStatus, error) { return &cluster.NodeStatus{}, nil }
}

// IsIdle reports whether the node has no index and no worker, and a tick starts nothing.
func (s *Service) IsIdle() bool {
	s.local.tick(s.config.Runtime.Clock.Monotonic())
	isReconciling := s.local.isReconciling.Load()
	s.local.workers.mu.Lock()
	defer s.local.workers.mu.Unlock()
	return !isReconciling && s.local.isEmpty.Load() && s.local.workers.running == 0 && s.peers.pending.Load() == 0
}

// OpenCursors returns the number of the node's cursors.
func (s *Service) OpenCursors() int { return s.cursors.count() }

// OccupyCPUs keeps the node's queries from running until release is called.
func (s *Service) OccupyCPUs() (release func()) {
	for range cap(s.server.turns) {
		s.server.beginTurn()
	}
	return func() {
		for range cap(s.server.turns) {
			s.server.endTurn()
		}
	}
}

// PeerQueries returns the number of queries that the node runs for peers, and that have not been canceled.
func (s *Service) PeerQueries() (count int) {
	s.server.clients.mu.Lock()
	defer s.server.clients.mu.Unlock()
	for _, client := range s.server.clients.byRequest {
		if !client.IsDisconnected() {
			count++
		}
	}
	return count
}
