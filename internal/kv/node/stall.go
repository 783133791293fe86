package node

import (
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// A long command stalls a shard: either the shard applies it, or it waits for the store lock that a long read holds. As in
// Redis, other commands then wait. But the node has not failed, so two things continue on a timer goroutine:
//
//   - The shard's latest heartbeats and heartbeat responses are sent again, so followers start no election and leaders do not
//     step down. To Raft these are duplicates, which the network may produce anyway. They carry the old send times, so they
//     extend no lease.
//   - The time is reported to all nodes, which add it to the deadlines of their calls in flight. A stall can delay a call on
//     any node: one that forwarded it, or a leader that waits for a stalled follower.
//
// Both stop after maxStall, so a shard that hangs for good loses its leaderships and fails the liveness probe.

const (
	maxStall = time.Minute
	// maxStallReport bounds one report. More time between two reports means that the whole process was stopped.
	maxStallReport = 500 * time.Millisecond
	// stallReplyID marks a stall report, which is sent as a reply that no request asked for: earlier versions ignore those.
	// Its text is the duration in milliseconds.
	stallReplyID = 0x5354414c4c5f4d53
)

// stalls accounts for the time that nodes of the cluster spend in long commands. It is safe for concurrent use.
type stalls struct {
	clock replica.Clock
	// interval is the time between reports; 0 disables them, as in simulations.
	interval time.Duration
	// broadcast sends a report to all peers, and extend adds to the deadlines of forwarded calls.
	broadcast func(*transport.ForwardReply)
	extend    func(time.Duration)

	mu    sync.Mutex
	last  int64 // monotonic time of the latest report; guarded by mu
	total atomic.Int64
}

// elapsed returns the nanoseconds during which some node was stalled since this one started.
func (s *stalls) elapsed() int64 { return s.total.Load() }

// add accounts for a stall that lasted for d until now. Time that several nodes report counts once.
func (s *stalls) add(d time.Duration) {
	s.mu.Lock()
	now := s.clock.Monotonic()
	d = min(d, maxStallReport, time.Duration(now-s.last))
	s.last = now
	s.mu.Unlock()
	s.total.Add(d.Nanoseconds())
	s.extend(d)
}

// receive accounts for a peer's report. It returns false if the reply is not one.
func (s *stalls) receive(reply *transport.ForwardReply) bool {
	if reply.ID != stallReplyID {
		return false
	}
	if ms, err := strconv.ParseUint(string(reply.Reply), 10, 16); err == nil {
		s.add(time.Duration(ms) * time.Millisecond)
	}
	return true
}

// watch returns a running watchdog. onStall, which may be nil, is called with each report.
func (s *stalls) watch(onStall func(since int64)) *watchdog {
	w := &watchdog{stalls: s, onStall: onStall}
	w.reset()
	return w
}

// watchdog reports a stall whenever two intervals have passed without a call of reset, and then once per interval.
type watchdog struct {
	stalls  *stalls
	onStall func(since int64)

	mu              sync.Mutex
	timer           *time.Timer
	since, reported int64 // monotonic times of the latest reset and report
	stopped         bool
}

func (w *watchdog) reset() {
	s := w.stalls
	if s.interval == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.since = s.clock.Monotonic()
	w.reported = w.since
	if w.timer == nil {
		w.timer = time.AfterFunc(2*s.interval, w.fire)
	} else {
		w.timer.Reset(2 * s.interval)
	}
}

func (w *watchdog) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped = true; w.timer != nil {
		w.timer.Stop()
	}
}

func (w *watchdog) fire() {
	s := w.stalls
	w.mu.Lock()
	now, since := s.clock.Monotonic(), w.since
	if stalled := time.Duration(now - since); w.stopped || stalled < 2*s.interval || stalled > maxStall {
		w.mu.Unlock()
		return
	}
	d := min(time.Duration(now-w.reported), maxStallReport)
	w.reported = now
	w.timer.Reset(s.interval)
	w.mu.Unlock()

	if w.onStall != nil {
		w.onStall(since)
	}
	s.add(d)
	s.broadcast(&transport.ForwardReply{ID: stallReplyID, Status: transport.ForwardOK, Reply: strconv.AppendInt(nil, d.Milliseconds(), 10)})
}

// heartbeats keeps the latest heartbeat or heartbeat response that each replica of a shard has sent to each peer.
type heartbeats struct {
	mu     sync.Mutex
	latest map[heartbeatRoute]sentHeartbeat // guarded by mu
}

type heartbeatRoute struct {
	to        cluster.NodeID
	partition uint32
}

type sentHeartbeat struct {
	message transport.Message
	at      int64 // monotonic
}

func isHeartbeat(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgHeartbeat || m.GetType() == raftpb.MsgHeartbeatResp
}

func (h *heartbeats) record(to cluster.NodeID, m transport.Message, now int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.latest == nil {
		h.latest = map[heartbeatRoute]sentHeartbeat{}
	}
	h.latest[heartbeatRoute{to, m.Partition}] = sentHeartbeat{m, now}
}

// since returns the messages that were sent at a monotonic time or later, by peer. It forgets the others: their replicas
// have changed role or are gone.
func (h *heartbeats) since(at int64) map[cluster.NodeID][]transport.Message {
	h.mu.Lock()
	defer h.mu.Unlock()
	byPeer := map[cluster.NodeID][]transport.Message{}
	for route, sent := range h.latest {
		if sent.at < at {
			delete(h.latest, route)
		} else {
			byPeer[route.to] = append(byPeer[route.to], sent.message)
		}
	}
	return byPeer
}
