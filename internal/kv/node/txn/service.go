package txn

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Router delivers commands to the leaders of partitions.
type Router interface {
	// Submit starts calls as if a client had sent them.
	Submit(calls []*command.Call)
	// Start starts a single call. deadline is monotonic.
	Start(c *command.Call, deadline int64)
	// Route sends a request to the leader of its partition.
	Route(*replica.Request)
	// Leader returns the node that leads a partition, as far as this one knows.
	Leader(partition uint32) cluster.NodeID
	// IsAvailable reports whether a partition has a leader within reach.
	IsAvailable(partition uint32) bool
	// Keys returns the current mapping of keys to partitions.
	Keys() *routing.Router
	// Layout returns the latest change of the database layout that the node knows.
	Layout() ring.LayoutChange
	// Map returns the current cluster map.
	Map() *cluster.Map
}

// Peers is the node's view of its connections to other nodes.
type Peers interface {
	// NextID returns a number that is unique in the cluster with high probability.
	NextID() uint64
	Linked(cluster.NodeID) bool
	// The other methods are like those in peer.Mux.
	Call(peer.Call, *transport.ForwardRequest) error
	Cancel(id uint64) bool
	SendReply(cluster.NodeID, *transport.ForwardReply)
}

// Publisher delivers the messages that scripts publish.
type Publisher interface {
	PublishAll([]command.Message)
	// AfterDelivery calls then once the messages published so far have been delivered, or at the deadline.
	AfterDelivery(deadline int64, then func())
}

// Config holds the dependencies of a Service.
type Config struct {
	Runtime   *service.Runtime
	Router    Router
	Peers     Peers
	Publisher Publisher
	Replicas  service.Replicas
	Stalls    *stall.Tracker
	Budget    *budget.Budget
	// Ledger tracks the free memory and disk space of all nodes, and Refusal returns the error reply for one of its verdicts.
	Ledger  *capacity.Ledger
	Refusal func(capacity.Verdict) string
	// Announce sends the ledger's report to the peers, if one is due.
	Announce func(now int64)
	// ViewStore calls a function with a local store, to read the metadata that all partitions share.
	ViewStore func(func(*store.Store))
	// MayBeStandby reports whether the cluster is not the primary, or is stepping down. It then grants no locks, so reads repeat without them.
	MayBeStandby func() bool
	// BlockBytes is workspace.Transaction.BlockBytes.
	BlockBytes int
}

// Service coordinates the cross-partition transactions of a node's clients, and recovers abandoned transactions in the partitions
// that the node leads. It is safe for concurrent use.
type Service struct {
	service.Base
	rt           *service.Runtime
	router       Router
	peers        Peers
	publisher    Publisher
	replicas     service.Replicas
	stalls       *stall.Tracker
	budget       *budget.Budget
	ledger       *capacity.Ledger
	refusal      func(capacity.Verdict) string
	announce     func(now int64)
	viewStore    func(func(*store.Store))
	blockBytes   int
	mayBeStandby func() bool

	lanes       lanes
	listings    lane // that wait for locks; see listWithLocks
	outbox      outbox
	sequencer   sequencer
	stamps      stamps
	readBatches readBatches
	recovery    recovery
	memory      memoryQueue
	idle        idleTasks
	stats       Stats
	// recordsFreedAt is the monotonic time by which the commit record of the last large workspace is expected to be deleted.
	recordsFreedAt atomic.Int64
	hits, misses   atomic.Uint64 // see TakeLookups
	// fetchedScripts is kept while the node leads no partition; see commitGroup.CopyScripts.
	fetchedScripts atomic.Pointer[twophase.StoredScripts]
}

// New returns a Service.
func New(c Config) *Service {
	s := &Service{
		rt: c.Runtime, router: c.Router, peers: c.Peers, publisher: c.Publisher, replicas: c.Replicas, stalls: c.Stalls,
		budget: c.Budget, ledger: c.Ledger, refusal: c.Refusal, announce: c.Announce, viewStore: c.ViewStore,
		blockBytes: cmp.Or(c.BlockBytes, workspace.DefaultBlockBytes), mayBeStandby: c.MayBeStandby, idle: make(idleTasks, maxIdleTasks),
	}
	s.memory.svc, s.outbox.svc, s.sequencer.svc = s, s, s
	s.readBatches.svc, s.readBatches.queues = s, map[readRoute]*readQueue{}
	return s
}

// Tick implements service.Service.
func (s *Service) Tick(now int64) {
	s.readBatches.sendOverdue(now)
	s.outbox.expire(now)
	s.sequencer.update(func() {})
	s.recoverAbandoned(now)
}

// Close implements service.Service.
func (s *Service) Close() {
	s.outbox.expire(math.MaxInt64)
	s.idle.endAll()
}

// TakeLookups returns and resets the keyspace hits and misses of the commands that ran on this node, on copies of their keys.
func (s *Service) TakeLookups() (hits, misses uint64) { return s.hits.Swap(0), s.misses.Swap(0) }

// canRetry reports whether there is time for another attempt before the deadline.
func (s *Service) canRetry(deadline int64) bool {
	return !s.rt.IsStopping() && s.rt.Clock.Monotonic()+service.RetryAfter.Nanoseconds() < deadline
}

// since returns the time that has passed since a monotonic time.
func (s *Service) since(start int64) time.Duration {
	return time.Duration(s.rt.Clock.Monotonic() - start)
}

func (s *Service) cleanupDeadline() int64 {
	return s.rt.Clock.Monotonic() + cleanupTimeout.Nanoseconds()
}

// newID returns the ID for a transaction.
func (s *Service) newID() []byte { return recordID(s.peers.NextID()) }

// scriptTime returns the time, in Unix microseconds, of a script that runs on this node at nowMs.
func (s *Service) scriptTime(nowMs int64) int64 {
	return command.MicrosAt(nowMs, replica.WallMicros(s.rt.Time))
}
