package pubsub

import (
	"context"
	"slices"
	"time"
)

const (
	// leaveTimeout bounds the wait for peers that are connected but slow. The link with a stalled one breaks sooner.
	leaveTimeout = 3 * time.Second
	leavePoll    = time.Millisecond
)

// Leave sends the rest of the backlog and tells the peers that no more will follow, so that they keep their subscribers. It
// blocks until the connected peers have confirmed that. Nothing may be published afterwards.
func (s *Service) Leave() {
	if s.rt.IsSimulated() {
		return
	}
	s.mu.Lock()
	s.isLeaving = true
	for _, st := range s.streams {
		st.owesBatch = true
	}
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	for !s.flushLast() {
		if s.rt.Sleep(ctx, leavePoll) != nil {
			return
		}
	}
}

// flushLast reports whether the connected peers have confirmed everything.
func (s *Service) flushLast() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flush(s.rt.Clock.Monotonic())
	return !slices.ContainsFunc(s.streams, func(st *stream) bool {
		return s.mux.Linked(st.to) && (st.state == interrupted || len(st.inFlight) > 0 || st.hasUnsent())
	})
}
