package pubsub

import (
	"sync/atomic"
	"time"
)

// A client's PUBLISH is sent by the client's node, and a script's by the node that executes the script. Messages from different
// nodes can overtake each other. So, like PUBLISH, a script that has published is answered only after every node has handed the
// messages to its subscribers: whatever the client publishes after the reply arrives later.

// AfterDelivery calls then once, when all messages that this node has sent so far are delivered. A slow node delays it by at
// most half of the time until the deadline (monotonic), so that the reply is still in time.
func (s *Service) AfterDelivery(deadline int64, then func()) {
	var pending atomic.Pointer[func()]
	pending.Store(&then)
	finish := func() {
		if f := pending.Swap(nil); f != nil {
			(*f)()
		}
	}
	all := &deliveryCount{done: func(int) { s.rt.AfterFunc(0, finish) }} // done runs under locks that the callback may need
	all.pending.Store(1)
	s.mu.Lock()
	waits := s.awaitPeers(all, s.rt.Clock.Monotonic())
	s.mu.Unlock()
	if s.subscribers.Load() != nil {
		all.pending.Add(1)
		s.inbox.post(delivery{delivered: all})
		waits = true
	}
	if !waits {
		then()
		return
	}
	s.rt.AfterFunc(min(Timeout, time.Duration(deadline-s.rt.Clock.Monotonic())/2), finish)
	all.add(0)
}
