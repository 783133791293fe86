package blocking

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Router sends calls to the leaders of their partitions; see router.Router.
type Router interface {
	View() *router.View
	Adapt(c *command.Call)
	Start(c *command.Call, deadline int64)
	Route(req *replica.Request)
	Execute(req *replica.Request)
	ExecuteFor(from cluster.NodeID, id uint64, req *replica.Request)
	Reject(req *replica.Request)
	OnReplicaOutcome(req *replica.Request, o replica.Outcome)
}

// Transactions executes commands that span partitions; see router.Transactions.
type Transactions interface {
	Start(c *command.Call, deadline int64)
	// Refusal returns the error reply for a call that would add data to a full partition, or "".
	Refusal(c *command.Call) string
}

// Replicas is the set of replicas on the node.
type Replicas interface {
	service.Replicas
	// PostAll runs fn for every replica, on the goroutine that owns it. It does not wait.
	PostAll(fn func(*replica.Replica))
}

// Config holds what a Service depends on.
type Config struct {
	Runtime      *service.Runtime
	Mux          *peer.Mux
	Router       Router
	Transactions Transactions
	Replicas     Replicas
	Budget       *budget.Budget
}

// Service drives the blocking commands of the node's clients, and holds the long polls for the partitions that the node
// leads. It implements router.Blocking and is safe for concurrent use.
type Service struct {
	rt       *service.Runtime
	mux      *peer.Mux
	router   Router
	txns     Transactions
	replicas Replicas
	budget   *budget.Budget

	contexts  command.ContextPool
	longPolls longPolls
}

// New returns a Service and registers its requests with the Mux.
func New(c Config) *Service {
	b := &Service{
		rt: c.Runtime, mux: c.Mux, router: c.Router, txns: c.Transactions, replicas: c.Replicas, budget: c.Budget,
		longPolls: longPolls{partitions: map[uint32]*pollSet{}},
	}
	c.Mux.Handle(waitRequest, b.handleWait)
	c.Mux.Handle(endWaitRequest, b.handleEndWait)
	return b
}

// Start implements router.Blocking.
func (svc *Service) Start(c *command.Call) {
	if c.Spec.IsWrite() {
		svc.startPop(c)
	} else {
		svc.startBlockingRead(c)
	}
}

// Tick implements service.Service.
func (svc *Service) Tick(int64) { svc.wakeExpiredPolls() }

// LeaderChanged implements service.Service.
func (svc *Service) LeaderChanged(partition uint32, _ bool) { svc.wakeAllPolls(partition) }

// PeerDown implements service.Service. It releases the peer's calls that are blocked here. The peer resends them if it is
// alive.
func (svc *Service) PeerDown(id cluster.NodeID) {
	svc.replicas.PostAll(func(r *replica.Replica) {
		r.ReturnWaits(func(req *replica.Request) bool { return router.ForwardedBy(req) == id })
	})
}

// Close implements service.Service.
func (svc *Service) Close() {
	for _, req := range svc.takeLongPolls() {
		req.Call.Out.Reset()
		svc.router.Reject(req)
	}
}

// ParkedPolls returns the number of long polls that wait on this node.
func (svc *Service) ParkedPolls() int { return int(svc.longPolls.count.Load()) }
