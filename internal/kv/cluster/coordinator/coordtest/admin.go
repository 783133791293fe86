package coordtest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// admin is a client for whichever node occupies a member slot when a call arrives.
type admin struct {
	c    *Cluster
	slot string
}

// errDown is returned by calls to a stopped node.
var errDown = errors.New("connection refused")

// invoke calls fn with the node running in the slot, subject to injected faults.
func (a *admin) invoke(ctx context.Context, call string, fn func(n *node) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	arrive := func() error {
		n := a.c.nodes[a.slot]
		if n == nil || !n.up {
			return errDown
		}
		return fn(n)
	}
	if a.c.Faults == nil {
		return arrive()
	}
	switch a.c.Faults(a.slot, call) {
	case FaultLost:
		return context.DeadlineExceeded
	case FaultResponseLost:
		_ = arrive() // the caller never sees the result
		return context.DeadlineExceeded
	case FaultLate:
		a.c.late = append(a.c.late, func() { _ = arrive() })
		return context.DeadlineExceeded
	case FaultSlow:
		a.c.step()
	}
	return arrive()
}

// Status implements cluster.Admin.
func (a *admin) Status(ctx context.Context) (status *cluster.NodeStatus, err error) {
	err = a.invoke(ctx, "Status", func(n *node) error {
		status = n.status()
		return nil
	})
	if err != nil {
		return nil, err
	}
	return status, nil
}

// ClusterMap implements cluster.MapInspector.
func (a *admin) ClusterMap(ctx context.Context) (m *cluster.Map, err error) {
	err = a.invoke(ctx, "ClusterMap", func(n *node) error {
		if n.m == nil {
			return cluster.ErrNotFound
		}
		m = n.m.Clone()
		return nil
	})
	return m, err
}

// PublishMap implements cluster.Admin.
func (a *admin) PublishMap(ctx context.Context, m *cluster.Map) error {
	m = m.Clone()
	return a.invoke(ctx, "PublishMap", func(n *node) error {
		switch {
		case n.m != nil && n.m.ClusterID != m.ClusterID:
			return cluster.ErrWrongCluster
		case n.m != nil && n.m.Revision >= m.Revision:
			return nil
		}
		if n.m == nil && m.Restore != nil {
			n.beginRestore(m)
			return nil
		}
		n.applyMap(m)
		return nil
	})
}

// applyMap installs m on the node. The first map also creates the node's initial replicas.
func (n *node) applyMap(m *cluster.Map) {
	first := n.m == nil
	n.m = m
	for p := range m.Initial {
		if r := onNode(m.Initial[p], n.id); first && r != nil {
			g := n.c.initialGroup(m, uint32(p))
			n.put(&replica{g: g, id: r.ID, node: n, state: cluster.ReplicaRunning, match: 1})
		}
	}
}

func onNode(list []cluster.Replica, id cluster.NodeID) *cluster.Replica {
	for i := range list {
		if list[i].Node == id {
			return &list[i]
		}
	}
	return nil
}

func (n *node) put(r *replica) {
	n.replicas[r.g.key.partition] = r
	r.g.replicas = append(r.g.replicas, r)
}

func (n *node) checkCluster(clusterID string) error {
	if n.m == nil || n.m.ClusterID != clusterID {
		return cluster.ErrWrongCluster
	}
	return nil
}

// CreateReplica implements cluster.Admin.
func (a *admin) CreateReplica(ctx context.Context, q cluster.CreateReplica) error {
	return a.invoke(ctx, "CreateReplica", func(n *node) error {
		if err := n.checkCluster(q.ClusterID); err != nil {
			return err
		}
		g := n.c.groups[groupKey{q.ClusterID, q.Partition}]
		if g == nil || q.ID == 0 {
			return cluster.ErrInvalid
		}
		if r := n.replicas[q.Partition]; r != nil {
			if r.id == q.ID {
				return nil
			}
			return cluster.ErrConflict
		}
		if q.ID < n.tombstones[q.Partition] {
			return cluster.ErrConflict
		}
		n.put(&replica{g: g, id: q.ID, node: n, state: cluster.ReplicaEmpty})
		n.c.created++
		return nil
	})
}

// ChangeConfig implements cluster.Admin.
func (a *admin) ChangeConfig(ctx context.Context, q cluster.ChangeConfig) error {
	return a.invoke(ctx, "ChangeConfig", func(n *node) error {
		g, err := n.ledGroup(q.ClusterID, q.Partition)
		if err != nil {
			return err
		}
		c := g.config()
		if g.pending() || g.splitting != nil || c.Joint() || c.Index != q.ExpectedIndex {
			return cluster.ErrConflict
		}
		next, err := applyConfigChange(c, q)
		if err != nil {
			return err
		}
		n.c.checkConfigChange(g, c, &next)
		g.propose(next)
		return nil
	})
}

// applyConfigChange returns the configuration that results from applying q to c.
func applyConfigChange(c *cluster.Config, q cluster.ChangeConfig) (cluster.Config, error) {
	next := cluster.Config{Voters: slices.Clone(c.Voters), Learners: slices.Clone(c.Learners), NextReplicaID: c.NextReplicaID}
	for _, r := range q.AddLearners {
		if r.ID < next.NextReplicaID {
			return next, fmt.Errorf("replica ID %d was used: %w", r.ID, cluster.ErrInvalid)
		}
		next.Learners = append(next.Learners, r)
		next.NextReplicaID = r.ID + 1
	}
	for _, id := range q.Promote {
		i := slices.IndexFunc(next.Learners, func(r cluster.Replica) bool { return r.ID == id })
		if i < 0 {
			return next, fmt.Errorf("%d is not a learner: %w", id, cluster.ErrInvalid)
		}
		next.Voters = append(next.Voters, next.Learners[i])
		next.Learners = slices.Delete(next.Learners, i, i+1)
	}
	for _, id := range q.Remove {
		is := func(r cluster.Replica) bool { return r.ID == id }
		if !slices.ContainsFunc(next.Voters, is) && !slices.ContainsFunc(next.Learners, is) {
			return next, fmt.Errorf("%d is not a member: %w", id, cluster.ErrInvalid)
		}
		next.Voters, next.Learners = slices.DeleteFunc(next.Voters, is), slices.DeleteFunc(next.Learners, is)
	}
	if len(next.Voters) == 0 {
		return next, fmt.Errorf("no voter would be left: %w", cluster.ErrInvalid)
	}
	voters := 0
	for _, r := range next.Voters {
		if !slices.Contains(c.Voters, r) {
			voters++
		}
	}
	if voters += len(c.Voters) + voters - len(next.Voters); voters > 1 {
		next.Outgoing = slices.Clone(c.Voters)
	}
	return next, nil
}

// ledGroup returns the partition's group, or an error if the node is not its leader.
func (n *node) ledGroup(clusterID string, partition uint32) (*group, error) {
	if err := n.checkCluster(clusterID); err != nil {
		return nil, err
	}
	r := n.replicas[partition]
	if r == nil {
		return nil, cluster.ErrNotFound
	}
	if r.g.leader != r || !r.g.quorumAlive() {
		return nil, cluster.ErrNotLeader
	}
	return r.g, nil
}

// TransferLeader implements cluster.Admin.
func (a *admin) TransferLeader(ctx context.Context, q cluster.TransferLeader) error {
	return a.invoke(ctx, "TransferLeader", func(n *node) error {
		g, err := n.ledGroup(q.ClusterID, q.Partition)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(g.config().Voters, func(v cluster.Replica) bool { return v.ID == q.To })
		if i < 0 {
			return cluster.ErrInvalid
		}
		if to := g.find(g.config().Voters[i]); to != nil && to.alive() && !to.node.draining && to.match+n.c.EntriesPerStep >= g.last {
			// or fail silently
			g.term++
			to.match, to.term = g.last, g.term
			g.leader = to
		}
		return nil
	})
}

// RemoveReplica implements cluster.Admin.
func (a *admin) RemoveReplica(ctx context.Context, q cluster.RemoveReplica) error {
	return a.invoke(ctx, "RemoveReplica", func(n *node) error {
		if err := n.checkCluster(q.ClusterID); err != nil {
			return err
		}
		if r := n.replicas[q.Partition]; r != nil && r.id == q.ID {
			if !r.g.retired {
				n.c.checkReplicaRemoval(r)
			}
			r.gone = true
			delete(n.replicas, q.Partition)
		}
		n.tombstones[q.Partition] = max(n.tombstones[q.Partition], q.ID+1)
		return nil
	})
}

// ForceSoleVoter implements cluster.Admin.
func (a *admin) ForceSoleVoter(ctx context.Context, q cluster.SoleVoter) error {
	return a.invoke(ctx, "ForceSoleVoter", func(n *node) error {
		if err := n.checkCluster(q.ClusterID); err != nil {
			return err
		}
		r := n.replicas[q.Partition]
		if r == nil || r.id != q.ID {
			return cluster.ErrNotFound
		}
		g := r.g
		known := g.history[r.conf]
		if len(known.Voters) == 1 && known.Voters[0].ID == r.id {
			return nil
		}
		if known.Index != q.ExpectedIndex || !isVoter(&known, r) || r.state != cluster.ReplicaRunning {
			return cluster.ErrConflict
		}
		n.c.checkSoleVoter(r)
		g.history = append(g.history[:g.applied+1], cluster.Config{
			Index: r.match + 1, Voters: []cluster.Replica{{ID: r.id, Node: n.id}}, NextReplicaID: g.config().NextReplicaID,
		})
		g.applied++
		g.term++
		r.match++
		g.last, g.leader, r.conf, r.term = r.match, r, g.applied, g.term
		return nil
	})
}

// Drain implements cluster.Admin.
func (a *admin) Drain(ctx context.Context) error {
	return a.invoke(ctx, "Drain", func(n *node) error {
		n.draining = true
		for _, r := range n.replicas {
			if r.g.leader != r {
				continue
			}
			for _, other := range r.g.replicas {
				if other != r && other.alive() && !other.node.draining && isVoter(r.g.config(), other) {
					r.g.term++
					other.match, other.term, r.g.leader = r.g.last, r.g.term, other
					break
				}
			}
		}
		return nil
	})
}
