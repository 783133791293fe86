package node

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

const (
	// idleTicks is the number of ticks without log writes after which heartbeat responses may be delayed.
	idleTicks = 20
	// Entries for a follower outside the quorum are sent with the first entry that arrives deferDelay later, or
	// otherwise after at most three times that delay. This is the extra write latency if a quorum follower fails.
	// Batching more than maxDeferredBytes has no benefit.
	deferDelay       = 4 * time.Millisecond
	maxDeferredBytes = 64 << 10
)

// outbox holds a shard's messages for one node, in order. All are sent as soon as one is due.
type outbox struct {
	to               cluster.NodeID
	messages         []transport.Message
	isDue            bool
	hasHeartbeatResp bool // messages includes a heartbeat response
	lastActiveTick   int  // last tick with an urgent message for the node
	// The size of the deferred entries, and the monotonic time at which the first was queued.
	bytes int
	since int64
}

// Send implements replica.Host.
func (s *shard) Send(to cluster.NodeID, partition uint32, m replica.Message) {
	i, found := slices.BinarySearchFunc(s.out, to, func(o *outbox, to cluster.NodeID) int { return cmp.Compare(o.to, to) })
	if !found {
		s.out = slices.Insert(s.out, i, &outbox{to: to})
	}
	o := s.out[i]
	message := transport.Message{Partition: partition, Raft: m.Raft, SentAt: m.SentAt, Echo: m.Echo}
	o.messages = append(o.messages, message)
	if isHeartbeat(m.Raft) {
		s.heartbeats.record(to, message, s.lastTick)
	}
	switch {
	case m.Raft.GetType() == raftpb.MsgHeartbeatResp && len(m.Raft.GetContext()) == 0:
		o.hasHeartbeatResp = true
	case m.Deferrable:
		o.addDeferred(m.Raft, s.node.clock.Monotonic())
	default:
		o.isDue, o.lastActiveTick = true, s.ticks
	}
}

func (o *outbox) addDeferred(m *raftpb.Message, now int64) {
	if o.bytes == 0 {
		o.since = now
	}
	o.bytes++
	for _, e := range m.GetEntries() {
		o.bytes += len(e.GetData())
	}
	o.isDue = o.isDue || o.bytes >= maxDeferredBytes || time.Duration(now-o.since) >= deferDelay
}

// canDelayHeartbeatResp reports whether the shard is idle and heartbeat responses can be batched with its own next
// heartbeats. Sent separately, they would make up half of an idle node's traffic and wake-ups. The delay is safe
// because the leases that they extend last for several heartbeats.
func (s *shard) canDelayHeartbeatResp(o *outbox) bool {
	return s.ticks-s.lastWriteTick > idleTicks && s.ticks-o.lastActiveTick <= s.node.timing.HeartbeatTicks
}

// sendDue passes the messages that are due to the transport.
func (s *shard) sendDue() {
	s.out = slices.DeleteFunc(s.out, func(o *outbox) bool {
		if o.isDue || o.hasHeartbeatResp && !s.canDelayHeartbeatResp(o) {
			s.transmit(o.to, o.messages)
			clear(o.messages)
			*o = outbox{to: o.to, messages: o.messages[:0], lastActiveTick: o.lastActiveTick}
		}
		if o.bytes > 0 && !s.deferTimerSet {
			s.deferTimerSet = true
			s.node.rt.AfterFunc(2*deferDelay, func() { s.post(event{fn: s.flushDeferred}) })
		}
		return len(o.messages) == 0 && s.ticks-o.lastActiveTick > idleTicks // the node may have left
	})
}

func (s *shard) transmit(to cluster.NodeID, messages []transport.Message) {
	s.messages.Add(uint64(len(messages)))
	s.node.transport.Send(to, messages)
}

// flushDeferred marks deferred entries as due if they have waited for deferDelay.
func (s *shard) flushDeferred() {
	s.deferTimerSet = false
	now := s.node.clock.Monotonic()
	for _, o := range s.out {
		o.isDue = o.isDue || o.bytes > 0 && time.Duration(now-o.since) >= deferDelay
	}
}
