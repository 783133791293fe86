package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

var _ transport.Handler = (*Node)(nil)

// Raft implements transport.Handler.
func (n *Node) Raft(from cluster.NodeID, msgs []transport.Message) {
	if n.fence.blocks(from) {
		return
	}
	byShard := make([][]event, len(n.replicas.shards))
	for i := range msgs {
		s := n.replicas.table.of(msgs[i].Partition)
		byShard[s] = append(byShard[s], event{from: from, msg: &msgs[i]})
	}
	for s, es := range byShard {
		if len(es) > 0 {
			n.replicas.shards[s].post(es...)
		}
	}
}

// Forward implements transport.Handler.
func (n *Node) Forward(from cluster.NodeID, req *transport.ForwardRequest) {
	n.mux.DispatchRequest(from, req)
}

// ForwardReply implements transport.Handler.
func (n *Node) ForwardReply(from cluster.NodeID, reply *transport.ForwardReply) {
	n.mux.DispatchReply(from, reply)
}

// Leaderships implements transport.Handler.
func (n *Node) Leaderships(from cluster.NodeID, updates []cluster.Leadership) {
	v := n.router.View()
	if v == nil || n.fence.blocks(from) {
		return
	}
	for _, l := range updates {
		n.router.UpdateLeader(v, l, false)
	}
}

// Connected implements transport.Handler.
func (n *Node) Connected(to cluster.NodeID) { n.announcer.announceTo(to) }

// Unreachable implements transport.Handler.
func (n *Node) Unreachable(to cluster.NodeID) {
	n.mux.PeerDown(to)
	n.replicas.PostAll(func(r *replica.Replica) { r.PeerUnreachable(to) })
	for _, s := range n.services {
		s.PeerDown(to)
	}
}

// Snapshot implements transport.Handler.
func (n *Node) Snapshot(_ context.Context, from cluster.NodeID, h transport.SnapshotHeader, body io.Reader) error {
	r := n.replica(h.Partition)
	if r == nil || r.ID() != h.To || n.fence.blocks(from) {
		return fmt.Errorf("partition %d replica %d: %w", h.Partition, h.To, cluster.ErrNotFound)
	}
	var meta replica.SnapshotMeta
	if err := json.Unmarshal(h.Meta, &meta); err != nil {
		return fmt.Errorf("decode the snapshot metadata: %w", err)
	}
	return r.ReceiveSnapshot(from, replica.SnapshotHeader{
		Partition: h.Partition, From: h.From, To: h.To, RaftTerm: h.RaftTerm, Term: h.Term, Index: h.Index, Meta: meta, History: h.History,
		Cold: h.Cold,
	}, body)
}

// notifyMembers sends a notice to every other member of the cluster.
func (n *Node) notifyMembers(notice peer.Notice, body []byte) {
	if v := n.router.View(); v != nil {
		for _, m := range v.Map.Members {
			if m.ID != n.id {
				n.mux.Notify(m.ID, notice, body)
			}
		}
	}
}
