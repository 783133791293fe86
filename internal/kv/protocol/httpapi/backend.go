package httpapi

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// Backend is the node behind the API. It is implemented by *node.Node.
type Backend interface {
	// ID returns the node's ID.
	ID() cluster.NodeID
	// Submit starts the calls. Each completes asynchronously, on any goroutine.
	Submit(calls []*command.Call)
	// Placement returns the node's view of the cluster, or false if it has not joined one.
	Placement() (*topology.Placement, bool)
	// Layout reports which databases are single-partition.
	Layout() ring.Layout
}
