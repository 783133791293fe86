package node

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/transport"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

var _ replica.Host = (*shard)(nil)

// SendSnapshot implements replica.Host.
func (s *shard) SendSnapshot(to cluster.NodeID, h replica.SnapshotHeader, body io.ReadCloser, done func(error)) {
	s.node.background(func() {
		defer body.Close()
		ctx, cancel := s.node.context()
		defer cancel()
		meta, err := json.Marshal(h.Meta)
		if err == nil {
			err = s.node.transport.SendSnapshot(ctx, to, transport.SnapshotHeader{
				Partition: h.Partition, From: h.From, To: h.To, RaftTerm: h.RaftTerm, Term: h.Term, Index: h.Index, Meta: meta,
			}, body)
		}
		if errors.Is(err, transport.ErrBusy) {
			// Other snapshots are being sent. Back off, because each attempt takes a new snapshot of the store.
			select {
			case <-time.After(busyPause + rand.N(busyPause)):
			case <-ctx.Done():
			}
		}
		done(err)
	})
}

// context returns a context that is canceled when the node stops.
func (n *Node) context() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		select {
		case <-n.stopping:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// busyPause is the minimum backoff when all snapshot send slots are taken.
const busyPause = 300 * time.Millisecond

// Write implements replica.Host.
func (s *shard) Write(w *wal.Write) { s.writes = append(s.writes, w) }

// Post implements replica.Host.
func (s *shard) Post(r *replica.Replica, fn func()) { s.post(event{r: r, fn: fn}) }

// Wake implements replica.Host.
func (s *shard) Wake(r *replica.Replica) { s.post(event{r: r}) }

// Background implements replica.Host.
func (s *shard) Background(fn func()) { s.node.background(fn) }

// Finish implements replica.Host.
func (s *shard) Finish(c *replica.Request, o replica.Outcome) { s.node.onReplicaOutcome(c, o) }

// Publish implements replica.Host.
func (s *shard) Publish(messages []command.Message) { s.node.PublishAll(messages) }

// Changed implements replica.Host.
func (s *shard) Changed(r *replica.Replica) { s.node.wakeAffectedPolls(r) }

// LeadershipChanged implements replica.Host.
func (s *shard) LeadershipChanged(r *replica.Replica) { s.node.leadershipChanged(r) }

// Lost implements replica.Host.
func (s *shard) Lost(id cluster.NodeID) bool {
	v := s.node.view.Load()
	if v == nil {
		return false
	}
	m := v.m.Member(id)
	return m != nil && m.State == cluster.MemberLost
}

// leadershipChanged updates the routing table with a local replica's view of its leader. If the replica is the leader,
// it also announces that to all peers.
func (n *Node) leadershipChanged(r *replica.Replica) {
	v := n.view.Load()
	if v == nil {
		return
	}
	news, leading := r.Leadership()
	if news.Leader.Node == n.id && !leading {
		news.Leader = cluster.Replica{} // elected, but not yet able to serve
	}
	n.updateLeader(v, news, true)
	if leading {
		n.archive.tenures.begin(r.Partition())
		n.transport.SendLeaderships("", []cluster.Leadership{news})
	}
	if n.draining.Load() {
		s := n.shardOf(r.Partition())
		s.post(event{fn: func() { s.transferLeaderships() }})
	}
	n.wakeAllPolls(r.Partition())
}
