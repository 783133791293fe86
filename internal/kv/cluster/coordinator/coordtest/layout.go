package coordtest

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// RefuseLayout makes changes of layout fail for the given reason, or succeed again if it is empty.
func (c *Cluster) RefuseLayout(why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.layoutRefusal = why
}

// ChangeLayout implements cluster.Admin. The change takes effect at once, and only the node that ran it knows of it.
func (a *admin) ChangeLayout(ctx context.Context, q cluster.ChangeLayout) error {
	return a.invoke(ctx, "ChangeLayout", func(n *node) error {
		n.layoutAttempt = cluster.LayoutAttempt{After: q.After, Refusal: n.c.layoutRefusal}
		if n.layout.Count <= q.After && n.c.layoutRefusal == "" {
			n.layout.Count, n.layout.Layout = q.After+1, q.Databases
		}
		return nil
	})
}
