package indexes

// SkipWaits acts as if the node's indexes had waited long enough for memory, and for their definitions to come back.
func (s *Service) SkipWaits() {
	s.local.mu.Lock()
	defer s.local.mu.Unlock()
	for _, st := range s.local.stores {
		for _, x := range *st.members.Load() {
			x.wantedAt.Add(-keepUnwanted.Nanoseconds())
			if since := x.build.blockedSince.Load(); since != 0 {
				x.build.blockedSince.CompareAndSwap(since, since-maxMemoryWait.Nanoseconds())
			}
		}
	}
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
func (s *Service) OpenCursors() int {
	s.cursors.mu.Lock()
	defer s.cursors.mu.Unlock()
	return len(s.cursors.open)
}
