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

// Folders below a node's directory.
const (
	logDir      = "log"
	snapshotDir = "snapshots"
)

// DefaultCallTimeout is longer than an election, and shorter than clients wait by default:
// Jedis 2 s, go-redis and Redisson 3 s, StackExchange.Redis 5 s. Some of them then send the
// command again, as if it had not been executed, which an answer prevents.
const DefaultCallTimeout = 1800 * time.Millisecond

// Options make a Node.
type Options struct {
	FS  vfs.FS
	Dir string
	// Name is the seat: the pod name, or n1 in a local cluster.
	Name string
	Zone string
	// Addresses as host:port, as others reach this node.
	PeerAddress, RESPAddress, ClusterAddress, HTTPAddress, MetricsAddress string
	// Of the ports for cluster clients that not every node has; empty: not this one.
	ClusterTLSAddress, OutsideAddress string
	// MemoryLimit is the most bytes that data may take; 0 means no limit.
	MemoryLimit uint64
	// HistoryBytes is how much of each partition's newest changes is kept in memory for
	// watches; 0 takes 256 KiB.
	HistoryBytes int
	// CallTimeout is how long a command may wait for a leader and a quorum; 0 takes
	// DefaultCallTimeout. Clients should wait longer for their answers.
	CallTimeout time.Duration
	// RequireLogin lets nobody in before the node knows users. Without it a cluster that was
	// never told of any serves everybody.
	RequireLogin bool
	Timing       replica.Timing
	Logger       *slog.Logger
	Version      string
	// Log sets what the node leaves open of its log: sizes, clock, mode.
	Log wal.Options
	// DialTLS returns with what to dial another node, for every connection; nil: this node
	// has no certificate, and talks without TLS.
	DialTLS func() *tls.Config
	// RequirePeerTLS refuses nodes without a certificate, whatever the map says.
	RequirePeerTLS bool
	// PeerTLS returns what the status says of the peer port; nil: nothing.
	PeerTLS func() cluster.PeerTLSStatus
	// OpenBackups and OpenRestore open the places of backups, the one where this cluster's go and the
	// one that it was or is to be made from; nil: this node has no way there.
	OpenBackups, OpenRestore func(cluster.BackupPlace) (bucket.Bucket, error)
	// Shards is the number of shards; 0 means one for every two CPUs: connections, log
	// and peers need the rest.
	Shards int
	// Driver runs the node in a simulation; nil means that it runs by itself.
	Driver Driver
	// Fatal is called once when the log cannot be written any more. It must end
	// the process.
	Fatal func(error)
}

// Node is one member of a cluster, or one that waits to be taken in.
type Node struct {
	opts        Options
	fs          vfs.FS
	dir         string
	id          cluster.NodeID
	logger      *slog.Logger
	clock       replica.Clock
	random      *rand.Rand // of keepHouse, as is nextGossip
	nextGossip  int64      // monotonic; 0 before the first look
	timing      replica.Timing
	callTimeout time.Duration
	started     time.Time

	lock      io.Closer
	log       *wal.Log
	transport Transport
	shards    []*shard
	viewMu    sync.Mutex // held while view is replaced
	view      atomic.Pointer[view]
	topology  atomic.Pointer[builtTopology]
	admission *admission
	volume    volume
	budget    *budget.Budget
	stalls    stalls
	forwards  forwards
	away      forwards // calls that wait for elements at other nodes
	nextAway  int64    // monotonic, when to look after those; keepHouse's
	// newLeaders: some partition has another leader since those were looked after.
	newLeaders atomic.Bool
	nowhere    command.Contexts // to see whether a call makes sense
	waiting    waiting
	sequence   atomic.Uint64 // of calls, as they came in
	refusals   refusals
	together   unfinished
	overdraft  overdraft
	held       held
	cuts       cuts
	archive    archive
	users      users
	messages   messages
	restore    restore
	heat       heat
	newborn    newborn

	// mapMu is held while a map is taken over or a replica comes or goes. That may be for
	// long: on a full volume the log waits for room.
	mapMu      sync.Mutex
	membership atomic.Pointer[membership] // stored with mapMu held
	former     map[cluster.NodeID]former  // guarded by mapMu

	replicasMu sync.RWMutex
	replicas   map[uint32]*replica.Replica // guarded by replicasMu
	tombstones map[uint32]uint64           // smallest allowed replica ID; guarded by replicasMu
	unborn     map[uint32]*wal.Replica     // of partitions that were split, see awaitsParent; guarded by replicasMu

	draining   atomic.Bool
	turnedAway atomic.Uint64 // requests of other nodes for what this one does not lead
	// compacting: a replica writes a snapshot of its state.
	compacting atomic.Bool
	beats      atomic.Int64 // monotonic time of the last tick of shard 0
	served     atomic.Int64 // monotonic time when there was last something that it could serve; 0: never

	wakeHouse  func() // has it looked after at once
	houseCalls chan struct{}

	stopping chan struct{} // closed when Close begins
	stopped  chan struct{} // closed when the shards have ended
	closing  sync.Once
	tasks    sync.WaitGroup
}

// clock is the machine's.
type clock struct{ base time.Time }

// Monotonic implements replica.Clock.
func (c clock) Monotonic() int64 { return int64(time.Since(c.base)) }

// WallMillis implements replica.Clock.
func (c clock) WallMillis() int64 { return time.Now().UnixMilli() }

var _ replica.BothClocks = clock{}

// Both implements replica.BothClocks.
func (c clock) Both() (monotonic, wall int64) {
	now := time.Now()
	return int64(now.Sub(c.base)), now.UnixNano()
}

// HasPeers tells whether the cluster has other nodes.
func (n *Node) HasPeers() bool {
	v := n.view.Load()
	return v != nil && len(v.m.Members) > 1
}

func (n *Node) shardOf(p uint32) *shard { return n.shards[int(p)%len(n.shards)] }

// addReplica makes a replica known and gives it to its shard.
func (n *Node) addReplica(r *replica.Replica) {
	n.replicasMu.Lock()
	n.replicas[r.Partition()] = r
	n.replicasMu.Unlock()
	s := n.shardOf(r.Partition())
	s.post(event{r: r, fn: func() { s.own(r) }})
}

// replica returns the replica of a partition on this node, or nil.
func (n *Node) replica(p uint32) *replica.Replica {
	n.replicasMu.RLock()
	defer n.replicasMu.RUnlock()
	return n.replicas[p]
}

// allReplicas returns the replicas on this node by rising partition.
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
		n.driven()
		return
	}
	var shards sync.WaitGroup
	for _, s := range n.shards {
		shards.Go(s.run)
	}
	n.tasks.Go(n.keepHouse)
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

// Transport returns the node's peer connections, whose handler belongs on the
// peer port.
func (n *Node) Transport() Transport { return n.transport }

// Close stops the node and gives back every call it holds. It does not hand
// leaderships over; Drain does.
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
		for _, f := range append(n.forwards.takeAll(all), n.away.takeAll(all)...) {
			n.forwardLost(f)
		}
		for _, c := range n.takeHeld() {
			n.settle(c, replica.NotExecuted)
		}
		for _, c := range n.waiting.giveUp() {
			n.later(n.view.Load(), c) // it answers, as there is no later
		}
		err = errors.Join(n.log.Close(), n.lock.Close())
	})
	return err
}

// isStopping tells whether Close was called.
func (n *Node) isStopping() bool {
	select {
	case <-n.stopping:
		return true
	default:
		return false
	}
}
