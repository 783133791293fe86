// Package merges carries out the partition merges that the cluster map lists; see replica/merge.go for the protocol. The
// coordinator only starts merges, so the keys of a frozen child become available again without it.
package merges

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Router provides the node's view of the cluster, and takes commands to leaders.
type Router interface {
	// Map and SlotMap return nil before the node has joined a cluster.
	Map() *cluster.Map
	SlotMap() *ring.SlotMap
	Route(req *replica.Request)
}

// Config holds the dependencies of a Service.
type Config struct {
	Runtime  *service.Runtime
	Router   Router
	Replicas service.Replicas
	Stalls   *stall.Tracker
	// NextID returns a number that is unique in the cluster.
	NextID func() uint64
	// StandbyConfirmed is as in role.Service.Confirmed.
	StandbyConfirmed func() (at int64, ok bool)
	// FragmentBytes is how much of a child's snapshot goes into one entry of the parent. 0 means the default.
	FragmentBytes int
}

// Service drives the merges of the partitions that a node leads.
type Service struct {
	service.Base
	config   Config
	window   window
	lastTick int64 // monotonic; owned by Tick

	mu      sync.Mutex
	senders map[*replica.Replica]*sender // by child; guarded by mu
}

// New returns a Service.
func New(c Config) *Service {
	c.FragmentBytes = cmp.Or(c.FragmentBytes, maxRequestBytes)
	return &Service{config: c, window: window{confirmed: c.StandbyConfirmed}, senders: map[*replica.Replica]*sender{}}
}

// Tick implements service.Service. It also extends the deadlines of the calls that a local split or merge delays.
func (s *Service) Tick(int64) {
	m, now := s.config.Router.Map(), s.config.Runtime.Clock.Monotonic()
	elapsed := time.Duration(now - s.lastTick)
	s.lastTick = now
	if m == nil || m.History.IsEmpty() {
		return
	}
	all := s.config.Replicas.All()
	s.config.Stalls.ReportPause(elapsed, s.delayedPartitions(all, now))
	for _, r := range all {
		s.advanceChild(m, r)
		s.advanceParent(m, r)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.senders, func(r *replica.Replica, _ *sender) bool { return !slices.Contains(all, r) })
}

func (s *Service) delayedPartitions(all []*replica.Replica, now int64) (partitions []uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range all {
		if x := s.senders[r]; x != nil && x.delaysCalls(now) {
			partitions = append(partitions, r.Partition(), x.parent.Load())
		} else if r.IsPausedForReshape() {
			partitions = append(partitions, r.Partition())
		}
	}
	return partitions
}

// LeaderChanged implements service.Service. A replica also reports its freeze this way, so the copy is completed at once.
func (s *Service) LeaderChanged(partition uint32, leading bool) {
	if m, r := s.config.Router.Map(), s.config.Replicas.Get(partition); leading && m != nil && r != nil {
		s.advanceChild(m, r)
	}
}

// advanceChild starts, continues or stops copying a child to its parent.
func (s *Service) advanceChild(m *cluster.Map, r *replica.Replica) {
	var number uint64
	slots := s.config.Router.SlotMap()
	if int(r.Partition()) < len(slots.Ranges) && !slots.IsMerged(r.Partition()) {
		number = cmp.Or(r.FrozenFor(), m.MergeOf(r.Partition()).Number) // the map may be older than the merge
	}
	s.mu.Lock()
	x := s.senders[r]
	if x == nil && number != 0 {
		x = &sender{config: &s.config, window: &s.window, child: r}
		s.senders[r] = x
	}
	s.mu.Unlock()
	if x != nil && (number != 0 || x.isActive.Load()) {
		s.config.Replicas.Post(r, func() { x.advance(number, slots) })
	}
}

// advanceParent absorbs a complete copy, or discards the copy of a merge that has ended.
func (s *Service) advanceParent(m *cluster.Map, r *replica.Replica) {
	if _, leading := r.Leadership(); !leading || r.IsFrozen() {
		return
	}
	child := r.State().CopyStatus()
	switch listed := m.MergeOf(child.Child); {
	case child.Merge == 0:
	case child.Merge <= m.Revision && int(child.Child) < m.Count() &&
		(listed.Number != child.Merge || listed.Done || listed.Into != r.Partition()):
		s.config.send(r.Partition(), &command.CopyRequest{Step: command.CopyReset, From: child, To: store.CopyStatus{}}, false, func([]byte) {})
	case child.Frozen:
		s.config.Replicas.Post(r, r.Absorb)
	}
}

// send executes a request on a parent, and calls then with the reply.
func (c *Config) send(parent uint32, request *command.CopyRequest, mayRefuse bool, then func(reply []byte)) {
	spec, args := request.Command(mayRefuse)
	call := command.NewCall(spec, args, 2)
	call.OnComplete = func(call *command.Call) { then(call.Out.Buf) }
	timeout := c.Runtime.CallTimeout + peer.TransferTime(batch.CommandSize(args))
	c.Router.Route(&replica.Request{Call: call, Partition: parent, Deadline: c.Runtime.Clock.Monotonic() + timeout.Nanoseconds()})
}
