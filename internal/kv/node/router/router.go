package router

import (
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/keystats"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Blocking executes the commands that wait for data.
type Blocking interface {
	// Start starts a command that may block.
	Start(c *command.Call)
	// Restart starts a blocking write again because a split has separated its keys.
	Restart(req *replica.Request)
	// ForwardArgs returns the arguments with which a blocking write is forwarded.
	ForwardArgs(req *replica.Request) [][]byte
	// OnBlocked reports that a local client's blocking write now waits on its leader.
	OnBlocked(req *replica.Request)
	// ParkLongPoll takes over a long poll that a local replica has executed, if it has nothing to return yet.
	ParkLongPoll(req *replica.Request) (parked bool)
}

// Transactions executes the commands that span partitions and must be atomic.
type Transactions interface {
	// Start starts a transaction.
	Start(c *command.Call, deadline int64)
	// StartPipeline starts the merged calls of a pipeline. They fail with command.ErrLocked if they should run in stages after all.
	StartPipeline(c *command.Call, deadline int64, avoidsWaiters bool)
	// WrapUndeclared returns the call to route in place of one that may access keys that it does not declare.
	WrapUndeclared(c *command.Call, deadline int64) *command.Call
}

// PubSub orders replies after the messages that their commands have published.
type PubSub interface {
	// AfterDelivery calls then once the messages sent so far are delivered, and in any case before the deadline.
	AfterDelivery(deadline int64, then func())
}

// Users delays reads of the user list until all nodes have applied it.
type Users interface {
	// RejectIfLagging reports whether such a read must be retried, and if so sets its error reply.
	RejectIfLagging(c *command.Call) bool
}

// Watches keeps the changes that watches need.
type Watches interface {
	// OnPoll reports that a local leader has served the poll of a watch.
	OnPoll()
}

// Restorer creates the cluster from a backup.
type Restorer interface {
	// IsPending reports whether a node that has not joined a cluster is restoring a backup or expects to.
	IsPending() bool
}

// Services are the components that the router hands calls to. They depend on the router in turn.
type Services struct {
	Blocking     Blocking
	Transactions Transactions
	PubSub       PubSub
	Users        Users
	Restorer     Restorer
	Watches      Watches
	// OnAbandoned is called when a client with calls in flight is abandoned.
	OnAbandoned func()
}

// Config holds what a Router depends on.
type Config struct {
	Runtime  *service.Runtime
	Mux      *peer.Mux
	Replicas service.Replicas
	Budget   *budget.Budget
	Stalls   *stall.Tracker
	KeyStats *keystats.Stats
	// Self holds this node's addresses.
	Self topology.Endpoint
	// Announce tells a peer which partitions this node leads.
	Announce func(to cluster.NodeID, updates []cluster.Leadership)
	// RefuseEarly reports whether a call must not even be queued, and if so sets its error reply.
	RefuseEarly func(partition uint32, c *command.Call) bool
	// IsStandby reports whether the cluster is not the primary, as far as this node knows. The partitions have the last word.
	IsStandby func() bool
	// MayBeStandby also includes the start of a switchover. Stale reads must then show one point, as on a standby.
	MayBeStandby func() bool
	// IsChecking reports whether RefuseEarly may refuse reads too.
	IsChecking func() bool
	// Setting returns the value of a cluster setting, or "".
	Setting func(name string) string
}

// Router sends each call to the leaders of its partitions, and retries it where that is safe. It is safe for concurrent
// use.
type Router struct {
	service.Base
	rt           *service.Runtime
	mux          *peer.Mux
	replicas     service.Replicas
	budget       *budget.Budget
	stalls       *stall.Tracker
	keyStats     *keystats.Stats
	self         topology.Endpoint
	announce     func(cluster.NodeID, []cluster.Leadership)
	refuseEarly  func(uint32, *command.Call) bool
	setting      func(string) string
	isStandby    func() bool
	mayBeStandby func() bool
	isChecking   func() bool
	services     Services

	viewMu   sync.Mutex // held while view is replaced
	view     atomic.Pointer[View]
	nextView atomic.Pointer[View] // has the slot map of view, or of its replacement while writes are being fenced
	topology atomic.Pointer[builtTopology]

	sequence   atomic.Uint64 // numbers calls in arrival order
	writeOrder writeOrder
	rejections rejections
	rerouted   rerouted
	outage     outage
	// onWrongLayout is retryWrongLayout as a function value, so that it is allocated only once.
	onWrongLayout func(*command.Call) bool
	// orderByPartition caches the cluster setting command.PipelineOrderSetting.
	orderByPartition atomic.Bool

	rejectedForwards atomic.Uint64
	lockWaits        atomic.Uint64
	lockWaitMillis   atomic.Int64
	nextBlockedCheck int64       // monotonic time of the next checkBlockedForwards; owned by Tick
	leadersChanged   atomic.Bool // a leader has changed since the last one
}

// New returns a Router without a cluster map, and registers it with the Mux. Attach must be called before it is used.
func New(c Config) *Router {
	r := &Router{
		rt: c.Runtime, mux: c.Mux, replicas: c.Replicas, budget: c.Budget, stalls: c.Stalls, keyStats: c.KeyStats, self: c.Self,
		announce: c.Announce, refuseEarly: c.RefuseEarly, setting: c.Setting, isStandby: c.IsStandby, isChecking: c.IsChecking,
		mayBeStandby: c.MayBeStandby,
		rejections:   rejections{from: map[rejectionKey]bool{}},
	}
	r.onWrongLayout = r.retryWrongLayout
	c.Mux.HandleCommands(r.handleForwarded)
	return r
}

// Attach sets the router's services.
func (r *Router) Attach(s Services) { r.services = s }

// Tick implements service.Service. It ends or retries the calls that have waited for too long.
func (r *Router) Tick(now int64) {
	r.expireForwards(now)
	r.expireQueued(now)
	r.checkBlockedForwards(now)
	r.checkOutage(now)
	r.orderByPartition.Store(r.setting(command.PipelineOrderSetting) == command.OrderByPartition)
}

// Close implements service.Service. It fails the queued calls.
func (r *Router) Close() {
	for _, req := range r.writeOrder.drain() {
		r.retryOrFail(r.view.Load(), req) // fails the call, since the node is stopping
	}
}

// PendingForwards returns the number of forwarded calls that wait for a reply and are not blocked.
func (r *Router) PendingForwards() int { return r.mux.Pending(r) }

// RejectedForwards returns how many calls from other nodes have been answered as not executed.
func (r *Router) RejectedForwards() uint64 { return r.rejectedForwards.Load() }
