package node

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Topology is the cluster layout shown to Redis Cluster clients: the nodes and the slots that each leads. It is
// immutable. If database 0 is single-partition, one node has all slots.
//
// Nodes with the same leadership information report the same topology. Every slot has an owner: during an election it
// is the last leader or, if that is unreachable, another replica's node, which queues commands until there is a leader.
// Many clients refresh the topology only in response to a reply, so a client that was sent to a dead node would keep
// retrying it.
type Topology struct {
	// Epoch increases with every leader or map change.
	Epoch uint64
	Nodes []Endpoint // sorted by ID
	Self  int        // this node's index in Nodes
	// Ranges is sorted by slot and has no gaps, and adjacent ranges have different leaders. It is empty until the node
	// joins a cluster.
	Ranges []SlotRange
}

// Endpoint holds a node's client-facing addresses.
type Endpoint struct {
	ID       cluster.NodeID
	PeerPort int
	// At is indexed by audience. The Inside address is always set; others may be zero.
	At [command.NumListeners]Address
}

// Address is a host, never empty, and a port.
type Address struct {
	Host string
	Port int
}

// For returns the node's address for an audience. It falls back to the Inside address, because omitting the node would
// leave slots without an owner.
func (e *Endpoint) For(a command.Listener) Address {
	if e.At[a].Port == 0 {
		return e.At[command.ListenerInternal]
	}
	return e.At[a]
}

// SlotRange is a contiguous range of slots with one leader.
type SlotRange struct {
	First, Last uint16
	Leader      int // index in Topology.Nodes
}

// builtTopology is a cached Topology with the inputs that it was built from.
type builtTopology struct {
	Topology
	view    *view
	changes uint64
}

// Topology returns the current topology. It returns the same pointer until something changes.
func (n *Node) Topology() *Topology {
	v := n.view.Load()
	if v == nil {
		return &Topology{Nodes: []Endpoint{n.ownEndpoint()}}
	}
	changes := v.routing.changes.Load()
	if t := n.topology.Load(); t != nil && t.view == v && t.changes == changes {
		return &t.Topology
	}
	t := &builtTopology{view: v, changes: changes}
	if n.buildTopology(v, &t.Topology) {
		n.topology.Store(t)
	}
	return &t.Topology
}

// buildTopology fills in t and reports whether it stays valid until the map or a leader changes. It does not if another
// node stands in for an unreachable leader.
func (n *Node) buildTopology(v *view, t *Topology) (cacheable bool) {
	cacheable = true
	t.Epoch = v.m.Revision
	t.Self = -1
	indexes := map[cluster.NodeID]int{}
	for i := range v.m.Members {
		m := &v.m.Members[i]
		endpoint, ok := endpointOf(m)
		if m.ID == n.id {
			endpoint, ok = n.ownEndpoint(), true
			t.Self = len(t.Nodes)
		}
		if ok && m.State != cluster.MemberLost {
			indexes[m.ID] = len(t.Nodes)
			t.Nodes = append(t.Nodes, endpoint)
		}
	}
	if t.Self < 0 { // removed from the map, but serving until it exits
		t.Self = len(t.Nodes)
		t.Nodes = append(t.Nodes, n.ownEndpoint())
	}
	for _, p := range v.division.InOrder() {
		slots := v.division.Ranges[p]
		first, last := uint16(slots.First), uint16(slots.End-1)
		serving := v.router.Partition(v.m.Databases.DefaultDatabaseSlot(first))
		leader, isFirst := n.advertisedLeader(v, serving, indexes, t.Self)
		cacheable = cacheable && isFirst
		if l := v.routing.at(p).history.last.Load(); l != nil {
			t.Epoch += l.Term
		}
		if k := len(t.Ranges) - 1; k >= 0 && t.Ranges[k].Leader == leader {
			t.Ranges[k].Last = last
			continue
		}
		t.Ranges = append(t.Ranges, SlotRange{First: first, Last: last, Leader: leader})
	}
	return cacheable
}

// advertisedLeader returns the index of the node that clients should use for a partition: the last known leader, else a
// reachable replica, else this node. isFirst reports whether it is the first choice.
func (n *Node) advertisedLeader(v *view, p uint32, indexes map[cluster.NodeID]int, self int) (index int, isFirst bool) {
	var candidates []cluster.Replica
	if int(p) < len(v.m.Initial) {
		candidates = v.m.Initial[p]
	}
	if last := v.routing.at(p).history.last.Load(); last != nil {
		candidates = append([]cluster.Replica{last.Leader}, last.Voters...)
	}
	isFirst = true
	for _, c := range candidates {
		index, ok := indexes[c.Node]
		if ok && (index == self || n.transport.Linked(c.Node)) {
			return index, isFirst
		}
		isFirst = false
	}
	return self, isFirst
}

// endpointOf returns a member's endpoint, or false if it serves no cluster clients.
func endpointOf(m *cluster.Member) (Endpoint, bool) {
	return endpoint(m.ID, m.PeerAddress, m.ClusterAddress, m.ClusterTLSAddress, m.OutsideAddress)
}

func (n *Node) ownEndpoint() Endpoint {
	o := &n.opts
	e, ok := endpoint(n.id, o.PeerAddress, o.ClusterAddress, o.ClusterTLSAddress, o.OutsideAddress)
	if !ok {
		e.At[command.ListenerInternal] = Address{Host: "127.0.0.1"}
	}
	return e
}

// endpoint builds an Endpoint from addresses in audience order, and reports whether the Inside address is valid.
func endpoint(id cluster.NodeID, peer string, addresses ...string) (e Endpoint, ok bool) {
	e.ID, e.PeerPort = id, splitAddress(peer).Port
	for a, address := range addresses {
		e.At[a] = splitAddress(address)
	}
	return e, e.At[command.ListenerInternal].Port != 0
}

// splitAddress parses host:port. It returns the zero Address if address is invalid.
func splitAddress(address string) Address {
	host, digits, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return Address{}
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil || port == 0 {
		return Address{}
	}
	return Address{Host: host, Port: int(port)}
}

// clusterEndpoint is like endpointOf for a node ID. It returns false for an unknown node.
func (v *view) clusterEndpoint(id cluster.NodeID) (Endpoint, bool) {
	m := v.m.Member(id)
	if m == nil {
		return Endpoint{}, false
	}
	return endpointOf(m)
}

// SlotHealth counts slots by the state of their leader.
type SlotHealth struct {
	OK        int // with a leader
	Suspected int // leaderless for less than the call timeout
	Failed    int // leaderless for longer
}

// SlotHealth returns the health of all slots. All counts are zero until the node joins a cluster.
func (n *Node) SlotHealth() SlotHealth {
	v := n.view.Load()
	if v == nil {
		return SlotHealth{}
	}
	missing, since := v.routing.leaderless()
	missing = min(ring.Slots, missing*(ring.Slots/v.m.Partitions)) // overestimates for split partitions
	if since < n.callTimeout {
		return SlotHealth{OK: ring.Slots - missing, Suspected: missing}
	}
	return SlotHealth{OK: ring.Slots - missing, Failed: missing}
}

// Link is an established peer connection.
type Link struct {
	Peer        cluster.NodeID
	Outgoing    bool // this node dialed it and sends on it
	Since       time.Time
	QueuedBytes int // waiting to be sent
}

// Links returns the connections with peers, sorted by peer.
func (n *Node) Links() []Link {
	peers := n.transport.Stats().Peers
	var links []Link
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		p := peers[id]
		if !p.OutSince.IsZero() {
			links = append(links, Link{Peer: id, Outgoing: true, Since: p.OutSince, QueuedBytes: p.QueuedBytes})
		}
		if !p.InSince.IsZero() {
			links = append(links, Link{Peer: id, Since: p.InSince})
		}
	}
	return links
}
