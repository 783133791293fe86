package nodetest

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// ChangeLayout has the node change the layout of database 0, and waits until the node knows that it has. Other nodes may not know yet.
func (n *Node) ChangeLayout(to ring.Layout) {
	n.t.Helper()
	p, _ := n.Node.Placement()
	fixture.WaitFor(n.t, "the layout to become "+to.String(), func() bool {
		request := cluster.ChangeLayout{ClusterID: p.Map.ClusterID, Databases: to, After: p.LayoutChange.Count}
		if err := n.Node.ChangeLayout(context.Background(), request); err != nil {
			n.t.Fatalf("change the layout on %s: %v", n.Options.Name, err)
		}
		return n.Node.Layout() == to
	})
}
