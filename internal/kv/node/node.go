package node

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/backups"
	"github.com/ringkv/ringkv/internal/kv/node/blocking"
	"github.com/ringkv/ringkv/internal/kv/node/cpuload"
	"github.com/ringkv/ringkv/internal/kv/node/discovery"
	"github.com/ringkv/ringkv/internal/kv/node/diskwatch"
	"github.com/ringkv/ringkv/internal/kv/node/indexes"
	"github.com/ringkv/ringkv/internal/kv/node/keystats"
	"github.com/ringkv/ringkv/internal/kv/node/origin"
	"github.com/ringkv/ringkv/internal/kv/node/primary"
	"github.com/ringkv/ringkv/internal/kv/node/pubsub"
	"github.com/ringkv/ringkv/internal/kv/node/role"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/node/tiering"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/node/users"
	"github.com/ringkv/ringkv/internal/kv/node/walltime"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// Subdirectories of the data directory.
const (
	logDir      = "log"
	snapshotDir = "snapshots"
	valuesDir   = "values"
)

// DefaultCallTimeout is longer than an election and shorter than the default timeouts of common clients: Jedis 2 s,
// go-redis and Redisson 3 s, StackExchange.Redis 5 s. Some clients resend a command after a timeout as if it had not
// been executed; replying first prevents that.
const DefaultCallTimeout = 1800 * time.Millisecond

// Options configures a Node.
type Options struct {
	FS  vfs.FS
	Dir string
	// Name is the member's name: the pod name, or for example n1 in a local cluster.
	Name string
	Zone string
	// Advertised addresses, as host:port.
	PeerAddress, RESPAddress, ClusterAddress, HTTPAddress, MetricsAddress string
	// Addresses of the optional ports for cluster clients; empty if not served.
	ClusterTLSAddress, OutsideAddress string
	// Addresses of the optional standard port with TLS and of the optional Sentinel port; empty if not served.
	RESPTLSAddress, SentinelAddress string
	// MemoryLimit is the memory limit for data in bytes; 0 means no limit.
	MemoryLimit uint64
	// Tiering moves cold values to the volume to stay within MemoryLimit. TieringLimit, unless it is 0, bounds the size of their files.
	Tiering      bool
	TieringLimit int64
	// MinSpillBytes, unless it is 0, is the length from which a value may be spilled. Tests lower it.
	MinSpillBytes int
	// HeapLimit is the memory that the Go runtime may use; 0 means no limit. A cache evicts early enough to stay below it, and large
	// requests and replies collect garbage before they exceed it.
	HeapLimit int64
	// EvictionPolicy applies until the cluster map or a client sets one. Empty means noeviction.
	EvictionPolicy string
	// EvictionDatabases is like EvictionPolicy, for the databases with a policy of their own; see eviction.ParseOverrides.
	EvictionDatabases string
	// HistoryBytes is the amount of recent changes that each partition keeps in memory for watches. The default is 256
	// KiB.
	HistoryBytes int
	// MergeFragmentBytes is as in merges.Config. Tests lower it.
	MergeFragmentBytes int
	// CallTimeout is how long a command may wait for a leader and a quorum. The default is DefaultCallTimeout. Client
	// timeouts should be longer.
	CallTimeout time.Duration
	// RequireLogin rejects all clients until the node has a user list. Otherwise a cluster without users accepts every
	// client.
	RequireLogin bool
	// ProtectedMode is for the servers of the client ports. The node only reports it.
	ProtectedMode access.ProtectedMode
	// ExtraPassword may be nil; see access.Users.WithExtraPassword.
	ExtraPassword func() string
	Timing        replica.Timing
	Logger        *slog.Logger
	Version       string
	// Log holds the log options that the node does not set itself: sizes, clock and mode.
	Log wal.Options
	// DialTLS is called for the TLS configuration of each outgoing peer connection. If it is nil, the node has no
	// certificate and connects without TLS.
	DialTLS func() *tls.Config
	// RequirePeerTLS rejects peers without a certificate, regardless of the cluster settings.
	RequirePeerTLS bool
	// HasLocalPeerPort is set if the peer port listens on loopback only.
	HasLocalPeerPort bool
	// ServesLoopback is set if the plaintext client ports also listen on 127.0.0.1.
	ServesLoopback bool
	// PeerTLS returns the TLS status of the peer port. It may be nil.
	PeerTLS func() cluster.PeerTLSStatus
	// OpenBackups opens the location that backups are written to, and OpenRestore the one that the cluster is restored
	// from. Either is nil if the node has no access to it.
	OpenBackups, OpenRestore func(cluster.BackupLocation) (bucket.Bucket, error)
	// OpenFollow opens the backup location of the primary that the cluster follows as a standby, and FollowLogin is as in
	// standby.Access.Login.
	OpenFollow  func(cluster.BackupLocation) (bucket.Bucket, error)
	FollowLogin string
	// Locate, if not nil, returns the place of the data directory; see origin.Locate. Drill makes the node hold back, and keeps it from
	// connecting to nodes without that option.
	Locate func(dir string) origin.Place
	Drill  bool
	// Shards is the number of shards. The default is one per two CPUs, which leaves the rest for connections, the log
	// and peers.
	Shards int
	// CPUTime returns the CPU time that the process has used. Without it, partitions are not split for their load, and the node
	// does not notice that it is starved.
	CPUTime func() time.Duration
	// TransferBlockBytes is the size of the blocks in which a transaction sends a larger value to another partition. The default is
	// 256 KiB.
	TransferBlockBytes int
	// Clock, if not nil, replaces the system's clocks in a test.
	Clock replica.Clock
	// Driver, if not nil, runs the node in a simulation.
	Driver Driver
	// Fatal is called once if the log becomes unwritable. It must terminate the process.
	Fatal func(error)
}

// Node is a cluster member, or a node waiting to join a cluster.
type Node struct {
	opts   Options
	fs     vfs.FS
	dir    string
	id     cluster.NodeID
	logger *slog.Logger
	clock  replica.Clock
	timing replica.Timing
	rt     *service.Runtime

	lock        io.Closer
	log         *wal.Log
	transport   Transport
	replicas    *replicaSet
	admission   *admission
	replayOrder *replica.ReplayOrder
	eviction    *Eviction
	tiering     *tiering.Service // nil without tiering and value files
	volume      volume
	diskReads   diskwatch.Reads
	budget      *budget.Budget

	// The services; see wire.
	services      []service.Service
	mux           *peer.Mux
	router        *router.Router
	blocking      *blocking.Service
	txns          *txn.Service
	layoutChanger *txn.LayoutChanger
	layoutRepair  *txn.LayoutRepairer
	pubsub        *pubsub.Service
	users         *users.Service
	snapshots     *backups.Snapshots
	archiver      *backups.Archiver
	restorer      *backups.Restorer
	role          *role.Service
	origin        *origin.Service
	stalls        *stall.Tracker
	disks         *diskwatch.Monitor
	cpuWait       cpuload.WaitMeter
	keyStats      *keystats.Stats
	groupSizes    keystats.GroupSizes
	cpuLoad       *cpuload.Meter
	primary       *primary.Service
	discovery     *discovery.Service
	indexes       *indexes.Service
	peers         *peerSet
	fence         *fence
	announcer     *announcer
	compactor     *compactor
	availability  *availability

	// mapMu is held while a map is applied or a replica is added or removed. That can take long, because on a full
	// volume the log waits for space.
	mapMu      sync.Mutex
	membership atomic.Pointer[membership] // stored with mapMu held

	draining atomic.Bool
	lastTick atomic.Int64 // monotonic time of the last tick of shard 0

	time           *walltime.Clock
	housekeepingCh chan struct{}

	stopped chan struct{} // closed when the shards have exited
	closing sync.Once
}

// systemClock implements replica.Clock with the operating system's clocks.
type systemClock struct{ base time.Time }

// Monotonic implements replica.Clock.
func (c systemClock) Monotonic() int64 { return int64(time.Since(c.base)) }

// WallMillis implements replica.Clock.
func (c systemClock) WallMillis() int64 { return time.Now().UnixMilli() }

var _ replica.DualClock = systemClock{}

// Both implements replica.DualClock.
func (c systemClock) Both() (monotonic, wall int64) {
	now := time.Now()
	return int64(now.Sub(c.base)), now.UnixNano()
}

// Time returns the node's time of day.
func (n *Node) Time() *walltime.Clock { return n.time }

// HasPeers reports whether the cluster has other nodes.
func (n *Node) HasPeers() bool {
	v := n.router.View()
	return v != nil && len(v.Map.Members) > 1
}

// replica returns the replica of a partition on this node, or nil.
func (n *Node) replica(p uint32) *replica.Replica { return n.replicas.Get(p) }

func (n *Node) run() {
	n.cpuWait.Start(n.rt, n.opts.CPUTime)
	if n.opts.Driver != nil {
		n.startDriven()
		return
	}
	var shards sync.WaitGroup
	for _, s := range n.replicas.shards {
		shards.Go(s.run)
	}
	n.rt.Background(n.housekeepingLoop)
	go func() {
		shards.Wait()
		close(n.stopped)
	}()
}

// ID returns the node's identity.
func (n *Node) ID() cluster.NodeID { return n.id }

// Transport returns the node's peer transport. Its handler must be served on the peer port.
func (n *Node) Transport() Transport { return n.transport }

// Close stops the node and completes all pending calls. It does not transfer leaderships; call Drain first for that.
func (n *Node) Close() error {
	var err error
	n.closing.Do(func() {
		n.rt.Stop()
		if n.opts.Driver != nil {
			n.stopDriven()
		}
		<-n.stopped
		n.rt.Wait()
		n.pubsub.Leave()
		n.transport.Close()
		n.mux.Close()
		for _, s := range n.services {
			s.Close()
		}
		err = errors.Join(n.log.Close(), n.lock.Close())
	})
	return err
}
