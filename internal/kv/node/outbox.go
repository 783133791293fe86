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
	// restTicks is for how many ticks nothing is written before answers to heartbeats wait.
	restTicks = 20
	// Entries for a spare voter go with the first one that comes spareTime after them, and without one after up to three
	// times that, which is what a write waits more if the needed voter fails. More than spareBytes gain nothing by waiting.
	spareTime  = 4 * time.Millisecond
	spareBytes = 64 << 10
)

// outbox has the messages of a shard for one node, in order. All go when one of them has to.
type outbox struct {
	to       cluster.NodeID
	messages []transport.Message
	isDue    bool
	answers  bool // there are answers to heartbeats
	told     int  // the tick in which the node was last sent more than those
	// Of entries for spare voters: their bytes, and since when the first one waits.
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

// answersCanWait tells whether nobody writes, and answers to heartbeats will soon have company: the heartbeats of
// this node's own. Such answers would be half of what an idle node sends, and wake up as many. The leases that they prolong
// last for several heartbeats.
func (s *shard) answersCanWait(o *outbox) bool {
	return s.ticks-s.wrote > restTicks && s.ticks-o.told <= s.node.timing.HeartbeatTicks
}

// sendDue hands the transport what cannot wait.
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

// remindOfSpare lets entries go that have waited in vain for further ones.
func (s *shard) remindOfSpare() {
	s.remindsOfSpare = false
	now := s.node.clock.Monotonic()
	for _, o := range s.out {
		o.isDue = o.isDue || o.bytes > 0 && time.Duration(now-o.since) >= spareTime
	}
}
