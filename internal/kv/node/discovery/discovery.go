// Package discovery tells all nodes which client hosts have just asked for Sentinel's list of replicas. Package sentinel explains
// why they need to know.
package discovery

import (
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// request is RINGKV.DISCOVERY host. Its reply is empty. Versions up to 0.4.0 reply that it was not executed.
const request = "RINGKV.DISCOVERY"

const (
	// lifetime is how long a host is remembered. A client connects right after it has asked, and asks again if that fails.
	lifetime = 10 * time.Second
	// replyTimeout bounds the wait for a slow peer. Clients commonly give a Sentinel 100 ms.
	replyTimeout = 50 * time.Millisecond
	// maxHosts bounds the memory, because the Sentinel port needs no login.
	maxHosts = 1 << 16
)

// Service is a node's copy of the set of hosts. It is safe for concurrent use.
type Service struct {
	service.Base
	mux *peer.Mux
	now func() int64 // monotonic

	mu        sync.Mutex
	expiries  map[netip.Addr]int64 // guarded by mu
	nextSweep int64                // owned by Tick
}

// New returns a Service, and registers its request with mux. now returns the monotonic time in nanoseconds.
func New(mux *peer.Mux, now func() int64) *Service {
	s := &Service{mux: mux, now: now, expiries: map[netip.Addr]int64{}}
	mux.Handle(request, s.handle)
	return s
}

// Add adds a host on all connected nodes. It blocks until they have confirmed that, or for replyTimeout.
func (s *Service) Add(host netip.Addr) {
	s.remember(host)
	peers := s.mux.Peers()
	ended, pending := make(chan struct{}, len(peers)), 0
	for _, id := range peers {
		req := s.mux.NewRequest(replyTimeout, [][]byte{[]byte(request), host.AsSlice()})
		if s.mux.Linked(id) && s.mux.Call(peer.Call{To: id, Caller: s, State: ended}, req) == nil {
			pending++
		}
	}
	timeout := time.After(replyTimeout)
	for range pending {
		select {
		case <-ended:
		case <-timeout:
			s.mux.Abandon(s, func(c peer.Call) bool { return c.State == ended })
			return
		}
	}
}

// Has reports whether a host has been added recently, on any node.
func (s *Service) Has(host netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	expiry, ok := s.expiries[host]
	return ok && s.now() < expiry
}

// OnReply implements peer.Caller.
func (s *Service) OnReply(c peer.Call, _ *transport.ForwardReply) { s.OnLost(c) }

// OnLost implements peer.Caller.
func (s *Service) OnLost(c peer.Call) { c.State.(chan struct{}) <- struct{}{} }

// Tick implements service.Service. It frees the expired hosts.
func (s *Service) Tick(now int64) {
	if now < s.nextSweep {
		return
	}
	s.nextSweep = now + lifetime.Nanoseconds()
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.expiries, func(_ netip.Addr, expiry int64) bool { return expiry <= now })
}

func (s *Service) handle(from cluster.NodeID, req *transport.ForwardRequest) bool {
	if len(req.Args) < 2 {
		return false
	}
	host, ok := netip.AddrFromSlice(req.Args[1])
	if ok {
		s.remember(host)
		s.mux.Reply(from, req.ID, nil)
	}
	return ok
}

func (s *Service) remember(host netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.expiries[host]; known || len(s.expiries) < maxHosts {
		s.expiries[host] = s.now() + lifetime.Nanoseconds()
	}
}
