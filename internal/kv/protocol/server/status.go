package server

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
)

// ServedNode is a node whose status includes what only its protocol servers know.
type ServedNode struct {
	*node.Node
	RESP *resp.Server
}

// Status implements cluster.Admin.
func (n ServedNode) Status(ctx context.Context) (*cluster.NodeStatus, error) {
	s, err := n.Node.Status(ctx)
	if err != nil {
		return nil, err
	}
	s.PausedMillis = n.RESP.WritesPausedFor().Milliseconds()
	return s, nil
}
