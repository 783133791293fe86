package backups

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Replicas is the set of replicas on the node.
type Replicas interface {
	service.Replicas
	// PostEach is like Post for several replicas. fn receives an index into replicas.
	PostEach(replicas []*replica.Replica, fn func(index int))
	// Visit calls fn for every replica on the goroutine that owns it, one at a time, and waits.
	Visit(fn func(*replica.Replica))
}

// Router knows the cluster and its leaders.
type Router interface {
	// Map returns the current cluster map, or nil before the node has joined a cluster.
	Map() *cluster.Map
	// Leader returns the leader of a partition, or "" if none is known.
	Leader(partition uint32) cluster.NodeID
}

// Memory reports the node's memory use; see capacity.Ledger.
type Memory interface {
	Usage() capacity.Usage
	Footprint() uint64
	IsStarved() bool
	Hold(bytes int64) (release func())
	HoldsAreFree() bool
}

// Opener opens a backup location.
type Opener func(cluster.BackupLocation) (bucket.Bucket, error)

// Config holds what Snapshots and Archiver depend on.
type Config struct {
	Runtime  *service.Runtime
	Router   Router
	Replicas Replicas
	Memory   Memory
	Budget   *budget.Budget
	// Tiered is set if the node keeps cold values on its volume.
	Tiered bool
	// IsSuperseded reports whether a standby has taken over from the cluster by a failover.
	IsSuperseded func() bool
	// HasStandby reports whether the cluster may have or be a standby.
	HasStandby func() bool
	// Open is nil if the node has no access to a backup location.
	Open Opener
	// NewPacer returns a function that sleeps for the given multiple of the time worked since its last pause.
	NewPacer func(ratio int) (rest func())
}
