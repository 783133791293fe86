package node

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// A shard is a goroutine that owns a subset of the node's replicas. It works in rounds: it passes all pending events to
// the replicas, flushes each replica that was touched, and then hands the resulting log writes to the log and the
// messages to the transport in batches. Under load, rounds and their batches grow.
type shard struct {
	node  *Node
	index int

	mu    sync.Mutex
	inbox []event       // guarded by mu
	wake  chan struct{} // holds one token when the inbox is not empty
	// wakeUp replaces wake if the node has a driver.
	wakeUp func()
	// heartbeats are repeated while the goroutine is stalled; see package stall.
	heartbeats heartbeats
	// entries and messages count the log entries that the replicas have proposed, and the Raft messages that they have sent.
	entries, messages atomic.Uint64

	// Owned by the goroutine.

	replicas           []*replica.Replica // indexed by partition; nil if not owned by this shard
	inOrder            []*replica.Replica // replicas without the nil entries
	events             []event            // buffer reused from the last round
	touched            []*replica.Replica
	touchedByPartition []*replica.Replica // the members of touched, indexed by partition
	writes             []*wal.Write
	proposed           int64     // see countProposed
	out                []*outbox // sorted by node ID
	// deferTimerSet is true while a timer for flushDeferred is pending.
	deferTimerSet bool
	// ticks counts the ticks, and lastWriteTick is its value at the last log write.
	ticks         int
	lastWriteTick int
	lastTick      int64
	stalled       map[uint32]int64 // by partition: how much of stalls.Elapsed has been added to the deadlines of its calls
	// Round-robin positions in inOrder: the last replica considered for a leadership transfer, and the one that is
	// reclaiming memory.
	transferCursor, reclaimCursor int
	isReclaiming                  bool // a timer for the next reclaim slice is pending
}

// event is a unit of work for a replica or, if r is nil, for the shard.
type event struct {
	r    *replica.Replica
	fn   func()
	from cluster.NodeID
	msg  *transport.Message
}

func newShard(n *Node, index int) *shard {
	return &shard{node: n, index: index, wake: make(chan struct{}, 1), stalled: map[uint32]int64{}}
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
		return // already woken by the first event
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

// grow extends replicas and touchedByPartition to include partition.
func (s *shard) grow(partition uint32) {
	if missing := int(partition) + 1 - len(s.replicas); missing > 0 {
		s.replicas = append(s.replicas, make([]*replica.Replica, missing)...)
		s.touchedByPartition = append(s.touchedByPartition, make([]*replica.Replica, missing)...)
	}
}

// add makes the shard the owner of r.
func (s *shard) add(r *replica.Replica) {
	s.grow(r.Partition())
	s.replicas[r.Partition()], s.stalled[r.Partition()] = r, s.node.stalls.Elapsed(r.Partition())
	s.rebuildInOrder()
}

// remove removes r from the shard.
func (s *shard) remove(r *replica.Replica) {
	s.replicas[r.Partition()] = nil
	s.rebuildInOrder()
}

// forEach calls fn for each of the shard's replicas, in partition order.
func (s *shard) forEach(fn func(*replica.Replica)) {
	for _, r := range s.inOrder {
		fn(r)
	}
}

// rebuildInOrder recomputes inOrder from replicas.
func (s *shard) rebuildInOrder() {
	clear(s.inOrder)
	s.inOrder = s.inOrder[:0]
	for _, r := range s.replicas {
		if r != nil {
			s.inOrder = append(s.inOrder, r)
		}
	}
}

// run is the shard's event loop.
func (s *shard) run() {
	tick := s.node.timing.Tick
	timer := time.NewTimer(tick)
	defer timer.Stop()
	watchdog := s.node.stalls.Watch(s.repeatHeartbeats)
	defer watchdog.Stop()
	for {
		select {
		case <-s.node.rt.Stopping():
			s.close()
			return
		case <-s.wake:
			// Yield so that other runnable goroutines can add to the round. The scheduler runs a woken goroutine next,
			// when it would have little to batch.
			runtime.Gosched()
		case <-timer.C:
			timer.Reset(tick) // no tick is due yet if the node's clock is slower than the timer
		}
		start := s.node.clock.Monotonic()
		if s.round() {
			timer.Reset(tick)
			watchdog.Reset()
		}
		s.node.cpuLoad.AddBusy(s.index, s.node.clock.Monotonic()-start)
	}
}

// repeatHeartbeats sends the heartbeats again that were current when a stall began, unless the shard may be waiting for a stalled
// disk. Any goroutine may call it.
func (s *shard) repeatHeartbeats(stalledSince int64) {
	if s.node.disks.IsStalled() {
		return
	}
	t := s.node.timing
	for to, messages := range s.heartbeats.since(stalledSince - int64(t.ElectionTicks)*t.Tick.Nanoseconds()) {
		s.transmit(to, messages)
	}
}

// round processes all pending events and reports whether it also ticked the replicas. Ticks are spaced from the
// previous tick, and missed ones are not made up; see replica.Replica.Tick.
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
		for _, r := range s.inOrder {
			if stalled := s.node.stalls.Elapsed(r.Partition()) - s.stalled[r.Partition()]; stalled > 0 {
				s.stalled[r.Partition()] += stalled
				r.ExtendDeadlines(stalled)
			}
			r.Tick()
			s.touch(r)
		}
		s.node.onShardTick(s)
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
		var r *replica.Replica
		if int(e.msg.Partition) < len(s.replicas) {
			r = s.replicas[e.msg.Partition]
		}
		if r == nil || r.ID() != e.msg.Raft.GetTo() { // the replica was removed or does not exist yet
			if answer := replica.AnswerWithoutLog(e.msg.Raft); answer != nil && s.node.replicas.neverHad(e.msg.Partition, answer.GetFrom()) {
				s.Send(e.from, e.msg.Partition, replica.Message{Raft: answer})
			}
			return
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

// touch schedules r to be flushed at the end of the round. Events for a replica can arrive just before the shard owns
// it.
func (s *shard) touch(r *replica.Replica) {
	p := r.Partition()
	s.grow(p)
	if s.touchedByPartition[p] != r {
		s.touchedByPartition[p] = r
		s.touched = append(s.touched, r)
	}
}

// flush flushes the touched replicas, and submits their log writes and messages.
func (s *shard) flush() {
	for i := 0; i < len(s.touched); i++ {
		s.touched[i].Flush()
	}
	for i, r := range s.touched {
		s.touched[i], s.touchedByPartition[r.Partition()] = nil, nil
	}
	s.touched = s.touched[:0]
	if len(s.writes) > 0 {
		s.lastWriteTick = s.ticks
		s.node.log.Append(s.writes...)
		clear(s.writes)
		s.writes = s.writes[:0]
	}
	if s.proposed > 0 {
		s.countProposed(-s.proposed)
	}
	s.sendDue()
}

// countProposed adds to the size of the writes that were admitted in this round. Otherwise all partitions would be admitted
// into the same free space of the log.
func (s *shard) countProposed(bytes int64) {
	s.proposed += bytes
	s.node.volume.proposed.Add(bytes)
}

// close closes the replicas, which completes their pending calls.
func (s *shard) close() {
	for _, r := range s.inOrder {
		r.Close()
	}
	s.mu.Lock()
	s.inbox = nil
	s.mu.Unlock()
}
