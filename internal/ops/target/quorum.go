package target

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// Recoverer is a Target that can continue after a loss of quorum.
type Recoverer interface {
	// ConfirmRecovery asks the coordinator to carry out the coordinator.RecoveryPlan with that ID. The empty ID withdraws the request.
	ConfirmRecovery(ctx context.Context, id string) error
}

// ConfirmRecovery implements Recoverer.
func (l *Local) ConfirmRecovery(ctx context.Context, id string) error {
	return l.withClient(func(c *localcluster.Client) error { return c.ConfirmRecovery(ctx, id) })
}

// PlanRecovery calls coordinator.PlanRecovery for the observed state.
func (o *Observation) PlanRecovery() (*coordinator.RecoveryPlan, error) {
	if o.RecordErr != nil {
		return nil, o.RecordErr
	}
	in := coordinator.Input{Record: o.Record, Now: o.At, Observation: coordinator.Observation{}}
	in.Spec.HoldFormat = o.Desired.HoldFormat
	for _, n := range o.Nodes {
		in.Spec.MemberSlots = append(in.Spec.MemberSlots, coordinator.MemberSlot{Name: n.Name})
		in.Observation[n.Name] = coordinator.Probe{Status: n.Status, Err: n.Err, At: o.At}
	}
	return coordinator.PlanRecovery(in)
}

// Map returns the record's cluster map, or nil.
func (o *Observation) Map() *cluster.Map {
	if o.Record == nil {
		return nil
	}
	return o.Record.Map
}

// MarkAbandoned sets Node.Abandoned from the record, and discards what those nodes have reported.
func (o *Observation) MarkAbandoned() {
	m := o.Map()
	for i := 0; m != nil && i < len(o.Nodes); i++ {
		n := &o.Nodes[i]
		isItsVolume := func(member cluster.Member) bool { return member.Name == n.Name && m.IsAbandoned(member.ID) }
		if id := o.IDOf(n.Name); m.IsAbandoned(id) || id == "" && slices.ContainsFunc(m.Members, isItsVolume) {
			n.Abandoned, n.Status, n.Err = true, nil, errors.New(cluster.AbandonedVolume)
		}
	}
}

// NodesForReading returns the nodes that are up. A partition without a leader can be read only on a node that has a replica of it, so
// the nodes with most of those come first.
func (o *Observation) NodesForReading() (nodes []*Node) {
	for i := range o.Nodes {
		if n := &o.Nodes[i]; n.Up() {
			nodes = append(nodes, n)
		}
	}
	partitions, unreadable := o.Partitions(), map[*Node]int{}
	for _, n := range nodes {
		unreadable[n] = n.countUnreadable(partitions)
	}
	slices.SortStableFunc(nodes, func(a, b *Node) int { return cmp.Compare(unreadable[a], unreadable[b]) })
	return nodes
}

// HasScatteredSurvivors reports whether a quorum is lost, and no single node can serve stale reads of all partitions.
func (o *Observation) HasScatteredSurvivors() bool {
	partitions, nodes := o.Partitions(), o.NodesForReading()
	partitions = slices.DeleteFunc(partitions, func(p Partition) bool { return p.HasQuorum() || len(p.Replicas) == 0 })
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n *Node) bool { return n.countUnreadable(partitions) == 0 })
}

// countUnreadable counts the partitions for which a node that is up has neither a replica nor a leader to ask.
func (n *Node) countUnreadable(partitions []Partition) (count int) {
	for _, p := range partitions {
		isLocal := func(r cluster.ReplicaStatus) bool { return r.Partition == p.ID && r.State == cluster.ReplicaRunning }
		if p.Leader == nil && !slices.ContainsFunc(n.Status.Replicas, isLocal) {
			count++
		}
	}
	return count
}

// AheadInArchive returns the partitions of which the backup location has log entries that their survivors lack.
func AheadInArchive(ctx context.Context, t Target, survivors []coordinator.Survivor) (partitions []uint32, err error) {
	var ends []cluster.ArchiveEnd
	nodes := &nodeBackups{target: t, nodes: []string{survivors[0].MemberSlot}}
	if err := nodes.callAny(ctx, true, func(ctx context.Context, c *admin.Client) (err error) {
		ends, err = c.ArchiveEnds(ctx)
		return err
	}); err != nil {
		return nil, err
	}
	for _, s := range survivors {
		r := &s.Replica
		if slices.ContainsFunc(ends, func(e cluster.ArchiveEnd) bool {
			return e.Partition == r.Partition && (e.Term > r.LastTerm || e.Term == r.LastTerm && e.Index > r.LastIndex)
		}) {
			partitions = append(partitions, r.Partition)
		}
	}
	return partitions, nil
}
