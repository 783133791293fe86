package sentinel

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

const (
	// DefaultName is the master name of Sentinel's sample configuration and of most Helm charts.
	DefaultName = "mymaster"
	// MaxNameBytes is the maximum length of a master name.
	MaxNameBytes = 128
	// maxLearnedNames bounds the names that are remembered from requests.
	maxLearnedNames = 64
)

// CheckName returns an error if name cannot be a master name. Events separate their fields with spaces.
func CheckName(name string) error {
	if name == "" || len(name) > MaxNameBytes || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r == ',' }) {
		return fmt.Errorf("a master name has 1 to %d bytes, without spaces, commas or control characters", MaxNameBytes)
	}
	return nil
}

// Client describes a client's connection, which determines the addresses that it is given.
type Client struct {
	TLS bool
	// SentinelPort is set if it is connected to the port that serves only discovery, rather than to a standard port.
	SentinelPort bool
	// LocalHost is the address that it has connected to. It replaces the host of a node that advertises 0.0.0.0 or ::.
	LocalHost string
	// Host is the address that it has connected from.
	Host netip.Addr
}

// resolve returns an address that the client can connect to.
func (c Client) resolve(a topology.Address) topology.Address {
	if ip, err := netip.ParseAddr(a.Host); err == nil && ip.IsUnspecified() {
		a.Host = c.LocalHost
	}
	return a
}

// dataAddress returns where the client should send commands to a node.
func (c Client) dataAddress(s *topology.Server) topology.Address {
	if c.TLS {
		return c.resolve(s.TLS)
	}
	return c.resolve(s.Plain)
}

// sentinelAddress returns where the client can ask a node for the master. The port is 0 if there is no such address.
func (c Client) sentinelAddress(s *topology.Server) topology.Address {
	if c.SentinelPort {
		return c.resolve(s.Sentinel)
	}
	return c.dataAddress(s)
}

// HostSet is a set that all nodes share, and whose elements expire after some seconds.
type HostSet interface {
	// Add blocks briefly, until the other nodes have the host.
	Add(host netip.Addr)
	Has(host netip.Addr) bool
}

// Config holds what a Sentinel depends on.
type Config struct {
	// Group returns the nodes that are up.
	Group func() *topology.Group
	// Map returns the cluster map, or nil before the node has joined a cluster.
	Map func() *cluster.Map
	// Discovery holds the hosts that have been given the list of replicas.
	Discovery HostSet
	// Names are the master names that SENTINEL MASTERS always lists. The default is DefaultName.
	Names []string
}

// Sentinel is a node's Sentinel interface. It is safe for concurrent use.
type Sentinel struct {
	group      func() *topology.Group
	clusterMap func() *cluster.Map
	discovery  HostSet
	configured []string
	used       atomic.Bool
	usedOnPeer atomic.Bool

	mu      sync.Mutex
	learned []string // least recently requested first; guarded by mu
}

// New returns a Sentinel.
func New(c Config) *Sentinel {
	names := slices.Compact(slices.Sorted(slices.Values(c.Names)))
	if len(names) == 0 {
		names = []string{DefaultName}
	}
	return &Sentinel{group: c.Group, clusterMap: c.Map, discovery: c.Discovery, configured: names}
}

// IsUsed reports whether any client has asked any node for a master.
func (s *Sentinel) IsUsed() bool { return s.used.Load() || s.usedOnPeer.Load() }

// NamesForPeers returns the sorted Names if a client has asked this node for a master. It may listen for the events on other nodes.
func (s *Sentinel) NamesForPeers() []string {
	if !s.used.Load() {
		return nil
	}
	return slices.Sorted(slices.Values(s.Names()))
}

// AddPeerNames adds another node's NamesForPeers. They never displace a name that this node has been asked for.
func (s *Sentinel) AddPeerNames(names []string) {
	s.usedOnPeer.Store(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		if len(s.learned) < maxLearnedNames && !slices.Contains(s.learned, name) && !slices.Contains(s.configured, name) {
			s.learned = slices.Insert(s.learned, 0, name)
		}
	}
}

// Names returns the configured master names and those that clients have recently asked for.
func (s *Sentinel) Names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Concat(s.configured, s.learned)
}

// learn remembers a name, because clients ignore the events for other names than theirs. If the name is invalid, it sets
// an error reply and returns false.
func (s *Sentinel) learn(name string, r *command.Reply) bool {
	if err := CheckName(name); err != nil {
		r.Error("ERR No such master with that name: " + err.Error())
		return false
	}
	s.used.Store(true)
	if slices.Contains(s.configured, name) {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.learned = append(slices.DeleteFunc(s.learned, func(n string) bool { return n == name }), name)
	if len(s.learned) > maxLearnedNames {
		s.learned = slices.Delete(s.learned, 0, 1)
	}
	return true
}
