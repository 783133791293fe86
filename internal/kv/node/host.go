package node

import (
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/internal/tasks"
)

var _ replica.Host = (*shard)(nil)

// SendSnapshot implements replica.Host.
func (s *shard) SendSnapshot(to cluster.NodeID, h replica.SnapshotHeader, body io.ReadCloser, done func(error)) {
	s.node.rt.Background(func() {
		defer body.Close()
		ctx, cancel := s.node.rt.Context()
		defer cancel()
		isLearner := slices.ContainsFunc(h.Meta.Config.Learners, func(r cluster.Replica) bool { return r.ID == h.To })
		s.node.archiver.AwaitArchived(ctx, h.Partition, isLearner)
		meta, err := json.Marshal(h.Meta)
		if err == nil {
			err = s.node.transport.SendSnapshot(ctx, to, transport.SnapshotHeader{
				Partition: h.Partition, From: h.From, To: h.To, RaftTerm: h.RaftTerm, Term: h.Term, Index: h.Index, Meta: meta,
				History: h.History, Cold: h.Cold,
			}, body)
		}
		if errors.Is(err, transport.ErrBusy) {
			// Other snapshots are being sent. Back off, because each attempt takes a new snapshot of the store.
			_ = tasks.Sleep(ctx, busyPause+rand.N(busyPause)) // err is the better reason
		}
		done(err)
	})
}

// busyPause is the minimum backoff when all snapshot send slots are taken.
const busyPause = 300 * time.Millisecond

// Write implements replica.Host.
func (s *shard) Write(w *wal.Write) { s.writes = append(s.writes, w) }

// Proposed implements replica.Host.
func (s *shard) Proposed() { s.entries.Add(1) }

// Post implements replica.Host.
func (s *shard) Post(r *replica.Replica, fn func()) { s.post(event{r: r, fn: fn}) }

// Wake implements replica.Host.
func (s *shard) Wake(r *replica.Replica) { s.post(event{r: r}) }

// Background implements replica.Host.
func (s *shard) Background(fn func()) { s.node.rt.Background(fn) }

// Finish implements replica.Host.
func (s *shard) Finish(req *replica.Request, o replica.Outcome) {
	s.node.router.OnReplicaOutcome(req, o)
}

// Publish implements replica.Host.
func (s *shard) Publish(messages []command.Message) { s.node.pubsub.PublishAll(messages) }

// LoseMessages implements replica.Host.
func (s *shard) LoseMessages() { s.node.pubsub.LoseMessages() }

// Changed implements replica.Host.
func (s *shard) Changed(r *replica.Replica) { s.node.blocking.OnChange(r) }

// LongPolls implements replica.Host.
func (s *shard) LongPolls() replica.LongPolls {
	if s.node.blocking.ParkedPolls() == 0 {
		return nil
	}
	return s.node.blocking
}

// LeadershipChanged implements replica.Host.
func (s *shard) LeadershipChanged(r *replica.Replica) { s.node.leadershipChanged(r) }

// Lost implements replica.Host.
func (s *shard) Lost(id cluster.NodeID) bool {
	v := s.node.router.View()
	if v == nil {
		return false
	}
	m := v.Map.Member(id)
	return m != nil && m.State == cluster.MemberLost
}

// NextRequestID implements replica.Host.
func (s *shard) NextRequestID() uint64 { return s.node.mux.NextID() }

// Disk implements replica.Host.
func (s *shard) Disk(id cluster.NodeID) cluster.DiskCondition { return s.node.disks.Condition(id) }

// Format implements replica.Host.
func (s *shard) Format() int { return s.node.Format() }

// leadershipChanged updates the routing table with a local replica's view of its leader. If the replica is the leader,
// it also announces that to all peers.
func (n *Node) leadershipChanged(r *replica.Replica) {
	v := n.router.View()
	if v == nil {
		return
	}
	updates, leading := r.Leadership()
	if updates.Leader.Node == n.id && !leading {
		updates.Leader = cluster.Replica{} // elected, but not yet able to serve
	}
	n.router.UpdateLeader(v, updates, true)
	if leading {
		n.announcer.announce(updates)
	}
	if n.draining.Load() {
		s := n.replicas.shardOf(r.Partition())
		s.post(event{fn: func() { s.transferLeaderships() }})
	}
	for _, s := range n.services {
		s.LeaderChanged(r.Partition(), leading)
	}
}
