package node

import (
	"errors"
	"log/slog"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// fence separates the cluster from the nodes that a recovery has abandoned. Those still have the old Raft configurations, in which
// they may be a majority. Members therefore ignore them, and an abandoned node stops its replicas as soon as a member rejects its
// connection or the coordinator sends it the map.
// Its files are left as they are, and it no longer writes to the backup location.
type fence struct {
	self       cluster.NodeID
	logger     *slog.Logger
	currentMap func() *cluster.Map
	replicas   *replicaSet
	abandoned  atomic.Bool // this node is
}

// setMap stops the replicas if m says that this node is abandoned.
func (f *fence) setMap(m *cluster.Map) {
	if m.IsAbandoned(f.self) {
		f.abandonSelf()
	}
}

// abandonSelf stops the replicas.
func (f *fence) abandonSelf() {
	if f.abandoned.Swap(true) {
		return
	}
	f.logger.Error("this node serves no data until it gets an empty volume", "reason", cluster.AbandonedVolume)
	f.replicas.PostAll(func(r *replica.Replica) { r.Quarantine(errors.New(cluster.AbandonedVolume)) })
}

// excludes reports whether a peer is abandoned.
func (f *fence) excludes(peer cluster.NodeID) bool { return f.currentMap().IsAbandoned(peer) }

// blocks reports whether messages from a peer must be dropped. They can arrive on a connection that predates the recovery.
func (f *fence) blocks(peer cluster.NodeID) bool { return f.abandoned.Load() || f.excludes(peer) }
