package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Layout returns the layout of the databases. Before the node has joined a cluster, it returns Spread.
func (n *Node) Layout() ring.Layout {
	if v := n.router.View(); v != nil {
		return v.Keys.Databases
	}
	return ring.Spread
}

// ChangeLayout implements cluster.Admin.
func (n *Node) ChangeLayout(_ context.Context, req cluster.ChangeLayout) error {
	if err := n.router.CheckClusterID(req.ClusterID); err != nil {
		return err
	}
	v := n.router.View()
	switch {
	case !req.Databases.IsKnown():
		return fmt.Errorf("this version does not support the database layout %q: %w", req.Databases, cluster.ErrInvalid)
	case v.Map.NeedsUpgrade() || v.Restoring:
		return fmt.Errorf("the layout cannot change until any upgrade or restore has finished: %w", cluster.ErrConflict)
	case v.Layout.Count > req.After:
		return nil
	case v.Layout.Count < req.After || v.Keys.Databases == req.Databases:
		return fmt.Errorf("the layout is %s after %d changes: %w", v.Keys.Databases, v.Layout.Count, cluster.ErrConflict)
	}
	n.layoutChanger.Start(v.Keys.Databases, req.Databases, req.After)
	return nil
}

// learnLayout tells the router of a change of layout that a local replica has applied, and repairs partitions that have missed one.
func (n *Node) learnLayout(int64) {
	var change ring.LayoutChange
	for _, r := range n.replicas.All() {
		r.State().TryView(func(st *store.Store) { change = change.Latest(st.LayoutChange()) })
	}
	n.router.LearnLayout(change)
	if v := n.router.View(); v != nil && !n.IsStandby() {
		n.layoutRepair.Check(v.Layout)
	}
}

// multiSlotTraffic returns the commands whose keys are in several slots, with the groups that rules for them would form.
func (n *Node) multiSlotTraffic() *cluster.MultiSlotTraffic {
	t := n.keyStats.MultiSlotTraffic()
	if all := n.replicas.All(); t != nil && len(t.Rules) > 0 && len(all) > 0 {
		largest := slices.MaxFunc(all, func(a, b *replica.Replica) int { return cmp.Compare(a.State().Len(), b.State().Len()) })
		largest.State().TryView(func(st *store.Store) { n.groupSizes.Estimate(t.Rules, st, n.clock.Monotonic()) })
	}
	return t
}
