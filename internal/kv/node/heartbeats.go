package node

import (
	"sync"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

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
