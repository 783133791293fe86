package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// sender is a shard with a fake clock and transport.
type sender struct {
	*shard
	time manualClock
	sink sink
}

type manualClock struct {
	Driver
	now    time.Duration
	timers []func()
}

func (c *manualClock) Monotonic() int64                     { return int64(c.now) }
func (c *manualClock) AfterFunc(_ time.Duration, fn func()) { c.timers = append(c.timers, fn) }

type sink struct {
	Transport
	sent int
}

func (s *sink) Send(_ cluster.NodeID, messages []transport.Message) { s.sent += len(messages) }

func newSender() *sender {
	s := &sender{}
	s.shard = newShard(&Node{timing: replica.DefaultTiming(), transport: &s.sink, clock: &s.time, rt: service.NewRuntime(&s.time)}, 0)
	return s
}

// send runs a round with the given messages, and returns how many were passed to the transport.
func (s *sender) send(to cluster.NodeID, messages ...replica.Message) int {
	s.sink.sent = 0
	for i := range s.inbox {
		s.handle(&s.inbox[i])
	}
	s.inbox = nil
	for _, m := range messages {
		s.Send(to, 0, m)
	}
	s.sendDue()
	return s.sink.sent
}

func messageOf(kind raftpb.MessageType) replica.Message {
	return replica.Message{Raft: &raftpb.Message{Type: kind.Enum()}}
}

func TestIdleShardBatchesHeartbeatResponses(t *testing.T) {
	heartbeat, answer, read := messageOf(raftpb.MsgHeartbeat), messageOf(raftpb.MsgHeartbeatResp), messageOf(raftpb.MsgHeartbeatResp)
	read.Raft.Context = []byte("read")

	s := newSender()
	s.ticks = idleTicks + 1
	require.Equal(t, 2, s.send("b", answer, heartbeat))
	require.Zero(t, s.send("b", answer, answer))
	require.Equal(t, 1, s.send("c", answer), "this node sends c no heartbeats")
	require.Equal(t, 3, s.send("b", read), "a client is waiting for this message")

	s.ticks += s.node.timing.HeartbeatTicks
	require.Zero(t, s.send("b", answer))
	s.ticks++
	require.Equal(t, 1, s.send("b"), "this node no longer leads a partition that b follows")

	require.Equal(t, 1, s.send("b", heartbeat))
	s.lastWriteTick = s.ticks
	require.Equal(t, 1, s.send("b", answer), "a new leader may need the response to send missing entries")

	s.ticks += idleTicks + 1
	s.send("b")
	require.Empty(t, s.out, "idle queues are dropped, because nodes may leave")
}

func TestDeferredEntriesAreBatched(t *testing.T) {
	deferred := func(bytes int) replica.Message {
		m := messageOf(raftpb.MsgApp)
		m.Deferrable, m.Raft.Entries = true, []*raftpb.Entry{{Data: make([]byte, bytes)}}
		return m
	}
	s := newSender()
	require.Zero(t, s.send("b", deferred(1), deferred(1)))
	require.Equal(t, 3, s.send("b", messageOf(raftpb.MsgApp)), "deferred entries are sent first")
	require.Equal(t, 2, s.send("b", deferred(maxDeferredBytes/2), deferred(maxDeferredBytes/2)))

	require.Zero(t, s.send("b", deferred(1)))
	s.time.now += deferDelay
	require.Zero(t, s.send("b"))
	require.Equal(t, 2, s.send("b", deferred(1)), "the next entry flushes the overdue ones")

	require.Zero(t, s.send("b", deferred(1)))
	require.Len(t, s.time.timers, 1)
	s.time.timers[0]()
	require.Zero(t, s.send("b"), "the timer belongs to an earlier batch")
	s.time.now += 2 * deferDelay
	s.time.timers[1]()
	require.Equal(t, 1, s.send("b"), "the timer flushes the entry when no further one arrives")
	require.Len(t, s.time.timers, 2)
}
