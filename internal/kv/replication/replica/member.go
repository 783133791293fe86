package replica

import (
	"log/slog"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// member is a replica's identity and its view of the Raft group. The replica's components, such as the lease and tail recovery, share
// it and keep their own state. They read the member's fields, which only the Replica changes.
type member struct {
	partition uint32
	id        uint64
	node      cluster.NodeID
	host      Host
	clock     Clock
	log       *wal.Group
	logger    *slog.Logger
	timing    Timing

	// Everything below belongs to the owner.

	settings cluster.Settings
	rn       *rawNode
	state    cluster.ReplicaState
	ticks    uint64

	raftTerm   uint64
	raftRole   raft.StateType
	raftLeader uint64
	leading    bool

	applied     uint64
	appliedTerm uint64
	config      cluster.Config
	senders     senderNodes
}

// running reports whether the replica participates in its group.
func (m *member) running() bool { return m.rn != nil && m.state != cluster.ReplicaQuarantined }

// isServing reports whether the replica is the leader and has applied all entries of earlier terms.
func (m *member) isServing() bool { return m.leading && m.appliedTerm == m.raftTerm }

// logAheadOf returns the end of the local log, and whether it is more up to date than the log of the candidate that sent a vote request.
func (m *member) logAheadOf(request *raftpb.Message) (end position, isAhead bool) {
	last := m.log.LastIndex()
	term, err := m.log.Term(last)
	end = position{term, last}
	return end, err == nil && !position{request.GetLogTerm(), request.GetIndex()}.atLeast(end)
}

// position identifies a log entry.
type position struct{ term, index uint64 }

func (p position) atLeast(q position) bool {
	return p.term > q.term || p.term == q.term && p.index >= q.index
}

// senderNodes holds the nodes of the replicas that have sent messages, which may not be in the local configuration.
type senderNodes map[uint64]cluster.NodeID

// maxSenderNodes bounds senderNodes. An evicted sender is added again with its next message.
const maxSenderNodes = 64

func (s senderNodes) record(replica uint64, node cluster.NodeID) {
	if len(s) >= maxSenderNodes {
		clear(s)
	}
	s[replica] = node
}
