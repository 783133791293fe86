package service

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// RetryAfter is the delay before a call is resent to a leader that rejected it, unless the leader changes first.
const RetryAfter = 20 * time.Millisecond

// Service is a component that the node notifies of events. No method may block.
type Service interface {
	// Tick does periodic work. It runs on the housekeeping goroutine, at least ten times a second. now is monotonic, in
	// nanoseconds.
	Tick(now int64)
	// PeerDown reports that the connection to a peer has failed. The peer may restart before it reconnects.
	PeerDown(peer cluster.NodeID)
	// LeaderChanged reports that the local replica of a partition has gained or lost a leader. leading is true if the
	// replica is the leader and can serve.
	LeaderChanged(partition uint32, leading bool)
	// Close completes the calls that the service still holds. The replicas and the transport are closed by then.
	Close()
}

// Base is a Service that ignores all events. Embed it to implement only some of the methods.
type Base struct{}

// Tick implements Service.
func (Base) Tick(int64) {}

// PeerDown implements Service.
func (Base) PeerDown(cluster.NodeID) {}

// LeaderChanged implements Service.
func (Base) LeaderChanged(uint32, bool) {}

// Close implements Service.
func (Base) Close() {}

// Periodic returns a Service that only does periodic work.
func Periodic(tick func(now int64)) Service { return periodic{tick: tick} }

type periodic struct {
	Base
	tick func(now int64)
}

func (p periodic) Tick(now int64) { p.tick(now) }

// Replicas is the set of replicas on a node. It is safe for concurrent use.
type Replicas interface {
	// Get returns the replica of a partition, or nil.
	Get(partition uint32) *replica.Replica
	// All returns the replicas sorted by partition.
	All() []*replica.Replica
	// Post runs fn on the goroutine that owns r, and then flushes r. It does not wait.
	Post(r *replica.Replica, fn func())
}
