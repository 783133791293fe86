package node

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// Transport is the node's interface to its peers. *transport.Transport implements it over TCP.
type Transport interface {
	SetPeers(addresses map[cluster.NodeID]string)
	HintAddress(id cluster.NodeID, ip netip.Addr)
	Dial(ctx context.Context, to cluster.NodeID, address string) (net.Conn, error)
	SetSnapshotRate(bytesPerSecond int64)
	Send(to cluster.NodeID, msgs []transport.Message)
	SendForward(to cluster.NodeID, req *transport.ForwardRequest) error
	SendForwardReply(to cluster.NodeID, reply *transport.ForwardReply)
	SendLeaderships(to cluster.NodeID, updates []cluster.Leadership)
	SendSnapshot(ctx context.Context, to cluster.NodeID, header transport.SnapshotHeader, body io.Reader) error
	Linked(to cluster.NodeID) bool
	Stats() transport.Stats
	Handler() http.Handler
	Close()
}

// Driver replaces the runtime environment in simulations. A node with a driver has no goroutines, timers or sockets of
// its own, so one goroutine can run many nodes.
type Driver interface {
	replica.Clock
	service.Scheduler
	// RoundTripper reaches the HTTP ports of other clusters.
	http.RoundTripper
	// Loop runs round after each call of wake, and at least once per period.
	Loop(period time.Duration, round func()) (wake func())
	// Await runs the node's loops and its log until done is closed.
	Await(done <-chan struct{})
	// Transport connects a node with its peers.
	Transport(c transport.Config) Transport
}

// Log returns the node's write-ahead log, for inspection.
func (n *Node) Log() *wal.Log { return n.log }

// Replicas returns the local replicas sorted by partition.
func (n *Node) Replicas() []*replica.Replica { return n.replicas.All() }

// await waits until done is closed. It returns false if the node stops first.
func (n *Node) await(done <-chan struct{}) bool {
	if n.opts.Driver != nil {
		n.opts.Driver.Await(done)
	}
	select {
	case <-done:
		return true
	case <-n.stopped:
		return false
	}
}

// startDriven registers the node's loops with its driver.
func (n *Node) startDriven() {
	for _, s := range n.replicas.shards {
		s.wakeUp = n.opts.Driver.Loop(n.timing.Tick, func() { s.round() })
		s.wakeUp()
	}
	n.rt.WakeHousekeeping = n.opts.Driver.Loop(housekeepingInterval, n.runHousekeeping)
}

// stopDriven closes the shards of a node with a driver. The driver must not call the node afterwards.
func (n *Node) stopDriven() {
	for _, s := range n.replicas.shards {
		s.close()
	}
	close(n.stopped)
}
