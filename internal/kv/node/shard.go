package node

import (
	"runtime"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/transport"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// A shard is one goroutine that owns a part of the node's replicas. It works in
// rounds: take all that has arrived, give it to the replicas, let each replica
// that was touched flush, then hand all log writes to the log and all messages to
// the transport, one call each. Under load a round grows, and with it the batch.
type shard struct {
	node *Node

	mu    sync.Mutex
	inbox []event       // guarded by mu
	wake  chan struct{} // holds one token when the inbox is not empty
	// wakeUp takes the place of wake if the node has a driver.
	wakeUp func()
	// heartbeats are repeated while the goroutine is stalled; see stall.go.
	heartbeats heartbeats

	// Owned by the goroutine.

	replicas []*replica.Replica // by partition; nil for those of others
	inOrder  []*replica.Replica // the same without the gaps
	events   []event            // of the last round, for its memory
	touched  []*replica.Replica
	isTouch  []*replica.Replica // by partition: who is in touched
	writes   []*wal.Write
	out      []*outbox // by rising node ID
	// remindsOfSpare: a timer runs that calls remindOfSpare.
	remindsOfSpare bool
	// ticks counts them. wrote is the one in which something was last written to the log.
	ticks    int
	wrote    int
	lastTick int64
	stalled  int64 // how much of stalls.elapsed has been added to the deadlines of the replicas' calls
	// lastGiven is the place in inOrder of the last leadership that was given away, and reclaiming that of the
	// replica which gives memory back.
	lastGiven, reclaiming int
	isReclaiming          bool // a timer runs for the next slice of that
}

// event is one thing for a replica, or, with r nil, for the shard.
type event struct {
	r    *replica.Replica
	fn   func()
	from cluster.NodeID
	msg  *transport.Message
}

func newShard(n *Node) *shard {
	return &shard{node: n, wake: make(chan struct{}, 1)}
}

// post queues events; any goroutine may call it.
func (s *shard) post(es ...event) {
	s.mu.Lock()
	first := len(s.inbox) == 0
	s.inbox = append(s.inbox, es...)
	s.mu.Unlock()
	switch {
	case s.wakeUp != nil:
		s.wakeUp()
		return
	case !first:
		return // whoever was first wakes it
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// do runs fn on the shard's goroutine and waits for it. It returns false if the
// node is closing.
func (s *shard) do(fn func()) bool {
	done := make(chan struct{})
	s.post(event{fn: func() { fn(); close(done) }})
	return s.node.await(done)
}

// makeRoom lets replicas and isTouch have a place for a partition.
func (s *shard) makeRoom(partition uint32) {
	if missing := int(partition) + 1 - len(s.replicas); missing > 0 {
		s.replicas = append(s.replicas, make([]*replica.Replica, missing)...)
		s.isTouch = append(s.isTouch, make([]*replica.Replica, missing)...)
	}
}

// own makes a replica the shard's.
func (s *shard) own(r *replica.Replica) {
	s.makeRoom(r.Partition())
	s.replicas[r.Partition()] = r
	s.list()
}

// disown forgets a replica.
func (s *shard) disown(r *replica.Replica) {
	s.replicas[r.Partition()] = nil
	s.list()
}

// list renews inOrder.
func (s *shard) list() {
	clear(s.inOrder)
	s.inOrder = s.inOrder[:0]
	for _, r := range s.replicas {
		if r != nil {
			s.inOrder = append(s.inOrder, r)
		}
	}
}

// run is the goroutine.
func (s *shard) run() {
	tick := s.node.timing.Tick
	timer := time.NewTimer(tick)
	defer timer.Stop()
	watchdog := s.node.stalls.watch(s.repeatHeartbeats)
	defer watchdog.stop()
	for {
		select {
		case <-s.node.stopping:
			s.close()
			return
		case <-s.wake:
			// Let everybody who can run add to the round: who woke this goroutine
			// makes it the next to run, with little to do.
			runtime.Gosched()
		case <-timer.C:
		}
		if s.round() {
			timer.Reset(tick)
			watchdog.reset()
		}
	}
}

// repeatHeartbeats sends the heartbeats again that were current when a stall began. Any goroutine may call it.
func (s *shard) repeatHeartbeats(stalledSince int64) {
	t := s.node.timing
	for to, messages := range s.heartbeats.since(stalledSince - int64(t.ElectionTicks)*t.Tick.Nanoseconds()) {
		s.node.transport.Send(to, messages)
	}
}

// round does all that there is to do, and tells whether that was a tick. Ticks are
// spaced from the last tick that was given, never made up for: see
// replica.Replica.Tick.
func (s *shard) round() (ticked bool) {
	s.mu.Lock()
	events := s.inbox
	s.inbox = s.events[:0]
	s.mu.Unlock()
	for i := range events {
		s.handle(&events[i])
		events[i] = event{}
	}
	s.events = events
	if now := s.node.clock.Monotonic(); now-s.lastTick >= s.node.timing.Tick.Nanoseconds() {
		s.lastTick, ticked = now, true
		s.ticks++
		stalled := s.node.stalls.elapsed() - s.stalled
		s.stalled += stalled
		for _, r := range s.inOrder {
			if stalled > 0 {
				r.ExtendDeadlines(stalled)
			}
			r.Tick()
			s.touch(r)
		}
		s.node.beat(s)
	}
	s.flush()
	if ticked && !s.isReclaiming {
		s.keepReclaiming()
	}
	return ticked
}

func (s *shard) handle(e *event) {
	switch {
	case e.msg != nil:
		if int(e.msg.Partition) >= len(s.replicas) {
			return
		}
		r := s.replicas[e.msg.Partition]
		if r == nil || r.ID() != e.msg.Raft.GetTo() {
			return // a replica that is gone, or not yet here
		}
		r.Step(e.from, replica.Message{Raft: e.msg.Raft, SentAt: e.msg.SentAt, Echo: e.msg.Echo})
		s.touch(r)
	case e.fn != nil:
		e.fn()
		if e.r != nil {
			s.touch(e.r)
		}
	case e.r != nil:
		s.touch(e.r)
	}
}

// touch has a replica flushed at the end of the round. Others can know it, and have
// something for it, a moment before the shard owns it.
func (s *shard) touch(r *replica.Replica) {
	p := r.Partition()
	s.makeRoom(p)
	if s.isTouch[p] != r {
		s.isTouch[p] = r
		s.touched = append(s.touched, r)
	}
}

// flush ends a round.
func (s *shard) flush() {
	for i := 0; i < len(s.touched); i++ {
		s.touched[i].Flush()
	}
	for i, r := range s.touched {
		s.touched[i], s.isTouch[r.Partition()] = nil, nil
	}
	s.touched = s.touched[:0]
	if len(s.writes) > 0 {
		s.wrote = s.ticks
		s.node.log.Append(s.writes...)
		clear(s.writes)
		s.writes = s.writes[:0]
	}
	s.sendDue()
}

// close gives back all calls.
func (s *shard) close() {
	for _, r := range s.inOrder {
		r.Close()
	}
	s.mu.Lock()
	s.inbox = nil
	s.mu.Unlock()
}
