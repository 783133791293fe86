// Package indexes keeps the search indexes of a node's replicas, and runs commands on the indexes of the whole cluster.
//
// Only definitions are replicated; see command.IndexCatalog. Every replica derives its own indexes from them, so a follower is ready when
// it becomes the leader.
//
// # The path of a search
//
//	Service.Run                 parses the command with the catalog that this node saw last
//	 round.run                  sends one request to the leader of each of the database's partitions
//	  server.serve              on each of those nodes:
//	   Probe                    a linearizable read, which also waits for transactions that may have committed elsewhere
//	   Index.Read               takes a view of the same store, which must have exactly the slots that the request names
//	    Job.Run                 evaluates the query without a lock
//	 Job.Merge
//
// The slots in the requests cover the database exactly once, and each view has every write that was acknowledged before the search
// began. So the result has every such document, once. If a leader, a partition or the catalog has changed, the search starts over.
//
// The exported methods of Service block, and in a simulation must be called from Runtime.Background.
package indexes

import (
	"context"
	"errors"
	"math"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// Router routes calls.
type Router interface {
	Submit(calls []*command.Call)
	// View returns nil before the node has joined a cluster.
	View() *router.View
}

// Memory reports the node's memory. capacity.Ledger implements it.
type Memory interface {
	Usage() capacity.Usage
	WorkingBytes() int64
}

// Config holds the dependencies of a Service.
type Config struct {
	Runtime  *service.Runtime
	Mux      *peer.Mux
	Router   Router
	Replicas service.Replicas
	Budget   *budget.Budget
	Memory   Memory
	Status   func(context.Context) (*cluster.NodeStatus, error)
	// NewPacer returns a function that sleeps for a multiple of the time worked.
	NewPacer func(ratio int) (pause func())
}

// Service is safe for concurrent use.
type Service struct {
	service.Base
	config    *Config
	catalogs  *catalogs
	local     *localIndexes
	server    *server
	peers     *peerCalls
	cursors   *cursors
	admission *admission
	rebuilds  rebuilds
	metrics   queryMetrics
}

// New returns a Service, and registers its requests with the Mux.
func New(c Config) *Service {
	s := &Service{config: &c, catalogs: &catalogs{config: &c}, peers: &peerCalls{config: &c}, metrics: newQueryMetrics()}
	s.local, s.rebuilds.complete = newLocalIndexes(&c), map[uint32]uint64{}
	s.server = newServer(&c, s.local)
	s.cursors = &cursors{config: &c, peers: s.peers, open: map[uint64]*cursor{}}
	s.admission = &admission{config: &c, local: s.local, peers: s.peers}
	c.Mux.Handle(searchRequest, s.server.handle)
	c.Mux.Handle(cancelRequest, s.server.clients.handleCancel)
	c.Mux.Handle(admitRequest, s.admission.handle)
	c.Mux.Handle(cursorRequest, s.cursors.handle)
	return s
}

// Tick implements service.Service.
func (s *Service) Tick(now int64) {
	s.local.tick(now)
	s.catalogs.copyFromHomes(now)
	s.peers.sweep(now)
	s.cursors.expire(now)
}

// PeerDown implements service.Service.
func (s *Service) PeerDown(id cluster.NodeID) { s.server.clients.disconnectAll(id) }

// errRetry ends an attempt that has met a change of the cluster.
var errRetry = errors.New(command.ClusterDown + " a partition's leader is unreachable, or the partitions kept changing: try again")

var (
	errStopping       = errors.New(command.ClusterDown + " this node is stopping: try another one")
	errStoppedInWrite = errors.New(command.UnknownResult + " this node is stopping: the command may or may not have been executed")
)

// retry calls attempt until it returns anything but errRetry, for as long as a command waits for a leader.
func (c *Config) retry(attempt func() error) error {
	var giveUpAt int64
	for n := 0; ; n++ {
		err := attempt()
		now := c.Runtime.Clock.Monotonic()
		if n == 0 {
			giveUpAt = now + c.Runtime.CallTimeout.Nanoseconds()
		}
		if !errors.Is(err, errRetry) || now > giveUpAt {
			return err
		}
		if err := c.sleep(min(time.Duration(n)*time.Millisecond, service.RetryAfter)); err != nil {
			return err
		}
	}
}

func (c *Config) sleep(d time.Duration) error {
	if _ = c.Runtime.Sleep(context.Background(), d); c.Runtime.IsStopping() { // the context never ends
		return errStopping
	}
	return nil
}

// noDeadline leaves it to the router or to peerCalls to end a call.
const noDeadline = math.MaxInt64

// await returns the reply or the error of a call. It gives the call up when the node stops, or at a monotonic deadline.
func (c *Config) await(call *command.Call, deadline int64) ([]byte, error) {
	for poll := time.Millisecond / 4; !call.IsComplete(); poll = min(2*poll, maxPoll) {
		left := time.Duration(deadline - c.Runtime.Clock.Monotonic())
		switch {
		case c.Runtime.IsStopping():
			return nil, errStopping
		case left <= 0:
			return nil, errTimeout
		case c.Runtime.IsSimulated(): // which has no other way to wait
			_ = c.sleep(poll) // the next round returns its error
		default:
			select {
			case <-call.Done():
			case <-c.Runtime.Stopping():
			case <-time.After(left):
			}
		}
	}
	if call.Out.IsError() {
		return nil, errors.New(strings.TrimSpace(string(call.Out.Buf[1:])))
	}
	return call.Out.Buf, nil
}

// write submits a write and waits for it.
func (c *Config) write(call *command.Call) ([]byte, error) {
	c.Router.Submit([]*command.Call{call})
	reply, err := c.await(call, noDeadline)
	if errors.Is(err, errStopping) {
		return nil, errStoppedInWrite
	}
	return reply, err
}

// view returns the router's view, or an error before the node has joined a cluster.
func (c *Config) view() (*router.View, error) {
	if v := c.Router.View(); v != nil {
		return v, nil
	}
	return nil, errors.New(command.ErrNoCluster)
}
