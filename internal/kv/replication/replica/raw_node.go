package replica

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// rawNode is a raft.RawNode that survives an unreadable log. Raft panics if it cannot read committed entries, to apply them or before it
// campaigns. By then the replica is quarantined and no longer drives raft, so the node's other replicas can continue.
type rawNode struct {
	*raft.RawNode
	storage *storage
}

func (n *rawNode) recoverIfUnreadable() {
	if n.storage.unreadable {
		_ = recover()
	}
}

func (n *rawNode) HasReady() bool { return !n.storage.unreadable && n.RawNode.HasReady() }

func (n *rawNode) Ready() raft.Ready {
	defer n.recoverIfUnreadable()
	return n.RawNode.Ready()
}

func (n *rawNode) Tick() {
	defer n.recoverIfUnreadable()
	n.RawNode.Tick()
}

func (n *rawNode) Step(m *raftpb.Message) error {
	defer n.recoverIfUnreadable()
	return n.RawNode.Step(m)
}

func (n *rawNode) Campaign() error {
	defer n.recoverIfUnreadable()
	return n.RawNode.Campaign()
}
