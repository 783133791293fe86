// Package primary chooses the node that is presented to Sentinel clients as the master.
//
// Every node serves every key, so correctness does not depend on the choice, and nodes may briefly disagree. But clients
// close their connections whenever the answer changes, and some compare the answers of several nodes. So the choice should
// be the same everywhere, and should change only when it has to:
//
//   - A node is eligible if it is connected and leads a partition. A node that has crashed, hangs, is cut off or is shutting
//     down loses its leaderships within about a second, so no other failure detector is needed.
//   - The primary stays as long as it is eligible. A node that comes back does not take over again.
//   - Otherwise each node picks the eligible node with the lowest ID, which needs no coordination.
//   - The leader of partition 0 sends its choice to all peers, which adopt it. This informs nodes that have just started.
package primary

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

const (
	// repeatInterval is how often the leader of partition 0 repeats an unchanged choice, in case a notice was lost.
	repeatInterval = 5 * time.Second
	// electionGrace is how long a primary that is up is kept while no node is eligible. Elections take less time.
	electionGrace = 3 * time.Second
)

// Router knows the cluster and its leaders.
type Router interface {
	// Map returns the current cluster map, or nil before the node has joined a cluster.
	Map() *cluster.Map
	// Leader returns the leader of a partition, or "" if none is known.
	Leader(partition uint32) cluster.NodeID
}

// Service chooses the primary. It is idle until the first call of Group, and is safe for concurrent use.
type Service struct {
	service.Base
	rt     *service.Runtime
	mux    *peer.Mux
	router Router
	self   topology.Server

	group atomic.Pointer[topology.Group] // nil while idle; stored with mu held

	mu           sync.Mutex
	chosen       cluster.NodeID // "" until a node has been eligible
	adopted      cluster.NodeID // the latest choice of the leader of partition 0
	lastEligible int64          // monotonic time at which some node was last eligible
	nextNotice   int64          // monotonic
}

// New returns a Service for the node with the addresses self, and registers its notice with mux.
func New(rt *service.Runtime, mux *peer.Mux, router Router, self topology.Server) *Service {
	s := &Service{rt: rt, mux: mux, router: router, self: self}
	mux.HandleNotice(peer.PrimaryChoice, func(_ cluster.NodeID, id []byte) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.adopted = cluster.NodeID(id)
	})
	return s
}

// Group returns the primary and the other nodes that are up, as of the last Tick. It returns the same pointer until they
// change.
func (s *Service) Group() *topology.Group {
	if s.group.Load() == nil {
		s.update(s.rt.Clock.Monotonic())
	}
	return s.group.Load()
}

// Tick implements service.Service.
func (s *Service) Tick(now int64) {
	if s.group.Load() != nil {
		s.update(now)
	}
}

func (s *Service) update(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := &topology.Group{Self: s.self.ID}
	m := s.router.Map()
	if m != nil {
		next.Servers = s.servers(m)
		next.Primary = s.choose(m, next.Servers, now)
	}
	last := s.group.Load()
	changed := last == nil || !slices.Equal(last.Servers, next.Servers) || primaryID(last) != primaryID(next)
	if changed {
		s.group.Store(next)
		if last != nil {
			last.Next.Store(next) // second, so that a client that reacts to an event gets the new group
		}
	}
	if next.Primary != nil && s.router.Leader(0) == s.self.ID {
		s.adopted = s.chosen
		if changed || now >= s.nextNotice {
			s.nextNotice = now + repeatInterval.Nanoseconds()
			for _, id := range s.mux.Peers() {
				s.mux.Notify(id, peer.PrimaryChoice, []byte(s.chosen))
			}
		}
	}
}

func primaryID(g *topology.Group) cluster.NodeID {
	if g.Primary == nil {
		return ""
	}
	return g.Primary.ID
}

// servers returns the members that are up.
func (s *Service) servers(m *cluster.Map) (up []topology.Server) {
	for i := range m.Members {
		member := &m.Members[i]
		if member.ID == s.self.ID {
			up = append(up, s.self)
			continue
		}
		if member.State == cluster.MemberLost || !s.mux.Linked(member.ID) {
			continue
		}
		server := topology.ServerOf(member)
		if server.TLS.Port == 0 && s.self.TLS.Port != 0 {
			// An older coordinator does not record this address. Pods all use the same ports.
			server.TLS = topology.Address{Host: server.Plain.Host, Port: s.self.TLS.Port}
		}
		if server.Plain.Port != 0 {
			up = append(up, server)
		}
	}
	return up
}

// choose updates s.chosen and returns its element of up, or nil if there is no usable primary.
func (s *Service) choose(m *cluster.Map, up []topology.Server, now int64) *topology.Server {
	find := func(id cluster.NodeID) *topology.Server {
		if i := slices.IndexFunc(up, func(x topology.Server) bool { return x.ID == id }); i >= 0 {
			return &up[i]
		}
		return nil
	}
	candidates := []cluster.NodeID{s.adopted, s.chosen}
	for _, server := range up {
		candidates = append(candidates, server.ID)
	}
	for _, id := range candidates {
		if server := find(id); server != nil && s.leadsAny(m, id) {
			s.chosen, s.lastEligible = id, now
			return server
		}
	}
	if now-s.lastEligible < electionGrace.Nanoseconds() {
		return find(s.chosen)
	}
	return nil
}

func (s *Service) leadsAny(m *cluster.Map, id cluster.NodeID) bool {
	for p := range m.Count() {
		if s.router.Leader(uint32(p)) == id {
			return true
		}
	}
	return false
}
