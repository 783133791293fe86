package node

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

const (
	// idleTicks is the number of ticks without log writes after which heartbeat responses may be delayed.
	restTicks = 20
	// Entries for a follower outside the quorum are sent with the first entry that arrives deferDelay later, or
	// otherwise after at most three times that delay. This is the extra write latency if a quorum follower fails.
	// Batching more than maxDeferredBytes has no benefit.
	spareTime  = 4 * time.Millisecond
	spareBytes = 64 << 10
)

// outbox holds a shard's messages for one node, in order. All are sent as soon as one is due.
type outbox struct {
	to       cluster.NodeID
	messages []transport.Message
	isDue    bool
	answers  bool // messages includes a heartbeat response
	told     int  // last tick with an urgent message for the node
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
		o.answers = true
	case m.Spare:
		o.addSpare(m.Raft, s.node.clock.Monotonic())
	default:
		o.isDue, o.told = true, s.ticks
	}
}

func (o *outbox) addSpare(m *raftpb.Message, now int64) {
	if o.bytes == 0 {
		o.since = now
	}
	o.bytes++
	for _, e := range m.GetEntries() {
		o.bytes += len(e.GetData())
	}
	o.isDue = o.isDue || o.bytes >= spareBytes || time.Duration(now-o.since) >= spareTime
}

// canDelayHeartbeatResp reports whether the shard is idle and heartbeat responses can be batched with its own next
// heartbeats. Sent separately, they would make up half of an idle node's traffic and wake-ups. The delay is safe
// because the leases that they extend last for several heartbeats.
func (s *shard) answersCanWait(o *outbox) bool {
	return s.ticks-s.wrote > restTicks && s.ticks-o.told <= s.node.timing.HeartbeatTicks
}

// sendDue passes the messages that are due to the transport.
func (s *shard) sendDue() {
	s.out = slices.DeleteFunc(s.out, func(o *outbox) bool {
		if o.isDue || o.answers && !s.answersCanWait(o) {
			s.node.transport.Send(o.to, o.messages)
			clear(o.messages)
			*o = outbox{to: o.to, messages: o.messages[:0], told: o.told}
		}
		if o.bytes > 0 && !s.remindsOfSpare {
			s.remindsOfSpare = true
			s.node.afterFunc(2*spareTime, func() { s.post(event{fn: s.remindOfSpare}) })
		}
		return len(o.messages) == 0 && s.ticks-o.told > restTicks // the node may have left
	})
}

// flushDeferred marks deferred entries as due if they have waited for deferDelay.
func (s *shard) remindOfSpare() {
	s.remindsOfSpare = false
	now := s.node.clock.Monotonic()
	for _, o := range s.out {
		o.isDue = o.isDue || o.bytes > 0 && time.Duration(now-o.since) >= spareTime
	}
}
