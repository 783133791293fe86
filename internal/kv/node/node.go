package node

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/budget"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/vfs"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// Subdirectories of the data directory.
const (
	logDir      = "log"
	snapshotDir = "snapshots"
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
	// MemoryLimit is the memory limit for data in bytes; 0 means no limit.
	MemoryLimit uint64
	// HistoryBytes is the amount of recent changes that each partition keeps in memory for watches. The default is 256
	// KiB.
	HistoryBytes int
	// CallTimeout is how long a command may wait for a leader and a quorum. The default is DefaultCallTimeout. Client
	// timeouts should be longer.
	CallTimeout time.Duration
	// RequireLogin rejects all clients until the node has a user list. Otherwise a cluster without users accepts every
	// client.
	RequireLogin bool
	Timing       replica.Timing
	Logger       *slog.Logger
	Version      string
	// Log holds the log options that the node does not set itself: sizes, clock and mode.
	Log wal.Options
	// DialTLS is called for the TLS configuration of each outgoing peer connection. If it is nil, the node has no
	// certificate and connects without TLS.
	DialTLS func() *tls.Config
	// RequirePeerTLS rejects peers without a certificate, regardless of the cluster settings.
	RequirePeerTLS bool
	// PeerTLS returns the TLS status of the peer port. It may be nil.
	PeerTLS func() cluster.PeerTLSStatus
	// OpenBackups opens the location that backups are written to, and OpenRestore the one that the cluster is restored
	// from. Either is nil if the node has no access to it.
	OpenBackups, OpenRestore func(cluster.BackupDestination) (bucket.Bucket, error)
	// Shards is the number of shards. The default is one per two CPUs, which leaves the rest for connections, the log
	// and peers.
	Shards int
	// Driver, if not nil, runs the node in a simulation.
	Driver Driver
	// Fatal is called once if the log becomes unwritable. It must terminate the process.
	Fatal func(error)
}

// Node is a cluster member, or a node waiting to join a cluster.
type Node struct {
	opts        Options
	fs          vfs.FS
	dir         string
	id          cluster.NodeID
	logger      *slog.Logger
	clock       replica.Clock
	random      *rand.Rand // owned by housekeeping, as is nextGossip
	nextGossip  int64      // monotonic; 0 before the first pass
	timing      replica.Timing
	callTimeout time.Duration
	started     time.Time

	lock             io.Closer
	log              *wal.Log
	transport        Transport
	shards           []*shard
	viewMu           sync.Mutex // held while view is replaced
	view             atomic.Pointer[view]
	topology         atomic.Pointer[builtTopology]
	admission        *admission
	volume           volume
	budget           *budget.Budget
	stalls           stalls
	forwards         forwardTable
	blockedForwards  forwardTable // blocking commands that wait on other nodes
	nextBlockedCheck int64        // monotonic time of their next check; owned by housekeeping
	// leadersChanged is set if a leader has changed since blockedForwards was last checked.
	leadersChanged atomic.Bool
	validator      command.ContextPool // validates arguments against emptyStore
	writeOrder     writeOrder
	sequence       atomic.Uint64 // numbers calls in arrival order
	rejections     rejections
	txnRecovery    txnRecovery
	overdraft      overdraft
	longPolls      longPolls
	snapshotSets   snapshotSets
	archive        archive
	users          users
	pubsub         pubsub
	restore        restore
	keyStats       keyStats
	newChildren    newChildren

	// mapMu is held while a map is applied or a replica is added or removed. That can take long, because on a full
	// volume the log waits for space.
	mapMu      sync.Mutex
	membership atomic.Pointer[membership]      // stored with mapMu held
	departed   map[cluster.NodeID]departedPeer // guarded by mapMu

	replicasMu      sync.RWMutex
	replicas        map[uint32]*replica.Replica // guarded by replicasMu
	tombstones      map[uint32]uint64           // smallest allowed replica ID; guarded by replicasMu
	pendingChildren map[uint32]*wal.Replica     // see awaitsParent; guarded by replicasMu

	draining         atomic.Bool
	rejectedForwards atomic.Uint64 // forwarded requests answered as not executed
	// compacting is set while a replica writes a snapshot.
	compacting atomic.Bool
	lastTick   atomic.Int64 // monotonic time of the last tick of shard 0
	lastServed atomic.Int64 // monotonic time at which canServe was last true; 0 if never

	wakeHousekeeping func() // triggers a housekeeping pass
	housekeepingCh   chan struct{}

	stopping chan struct{} // closed when Close begins
	stopped  chan struct{} // closed when the shards have exited
	closing  sync.Once
	tasks    sync.WaitGroup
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

// HasPeers reports whether the cluster has other nodes.
func (n *Node) HasPeers() bool {
	v := n.view.Load()
	return v != nil && len(v.m.Members) > 1
}

func (n *Node) shardOf(p uint32) *shard { return n.shards[int(p)%len(n.shards)] }

// addReplica registers a replica and assigns it to its shard.
func (n *Node) addReplica(r *replica.Replica) {
	n.replicasMu.Lock()
	n.replicas[r.Partition()] = r
	n.replicasMu.Unlock()
	s := n.shardOf(r.Partition())
	s.post(event{r: r, fn: func() { s.add(r) }})
}

// replica returns the replica of a partition on this node, or nil.
func (n *Node) replica(p uint32) *replica.Replica {
	n.replicasMu.RLock()
	defer n.replicasMu.RUnlock()
	return n.replicas[p]
}

// allReplicas returns the local replicas sorted by partition.
func (n *Node) allReplicas() []*replica.Replica {
	n.replicasMu.RLock()
	out := make([]*replica.Replica, 0, len(n.replicas))
	for _, r := range n.replicas {
		out = append(out, r)
	}
	n.replicasMu.RUnlock()
	slices.SortFunc(out, func(a, b *replica.Replica) int { return int(a.Partition()) - int(b.Partition()) })
	return out
}

func (n *Node) run() {
	if n.opts.Driver != nil {
		n.startDriven()
		return
	}
	var shards sync.WaitGroup
	for _, s := range n.shards {
		shards.Go(s.run)
	}
	n.tasks.Go(n.housekeepingLoop)
	go func() {
		shards.Wait()
		close(n.stopped)
	}()
}

// ID returns the node's identity.
func (n *Node) ID() cluster.NodeID { return n.id }

// clusterID returns the cluster that the node belongs to, or "".
func (n *Node) clusterID() string {
	if v := n.view.Load(); v != nil {
		return v.m.ClusterID
	}
	return ""
}

// Transport returns the node's peer transport. Its handler must be served on the peer port.
func (n *Node) Transport() Transport { return n.transport }

// Close stops the node and completes all pending calls. It does not transfer leaderships; call Drain first for that.
func (n *Node) Close() error {
	var err error
	n.closing.Do(func() {
		close(n.stopping)
		if n.opts.Driver != nil {
			n.stopDriven()
		}
		<-n.stopped
		n.tasks.Wait()
		n.transport.Close()
		all := func(forwarded) bool { return true }
		for _, f := range append(n.forwards.takeAll(all), n.blockedForwards.takeAll(all)...) {
			n.forwardLost(f)
		}
		for _, c := range n.takeLongPolls() {
			n.handleOutcome(c, replica.NotExecuted)
		}
		for _, c := range n.writeOrder.drain() {
			n.retryOrFail(n.view.Load(), c) // fails the call, since the node is stopping
		}
		err = errors.Join(n.log.Close(), n.lock.Close())
	})
	return err
}

// isStopping reports whether Close has been called.
func (n *Node) isStopping() bool {
	select {
	case <-n.stopping:
		return true
	default:
		return false
	}
}
