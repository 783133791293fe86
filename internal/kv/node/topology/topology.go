// Package topology describes a cluster as its clients see it: the nodes, their addresses and the slots that each leads. A
// node's router builds these values, and package resp encodes them.
package topology

import (
	"net"
	"sort"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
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
	// IsLeaving is set if this node is being removed from the cluster, or has been.
	IsLeaving bool
}

// Serves reports whether this node is listed for a slot.
func (t *Topology) Serves(slot uint16) bool {
	i := sort.Search(len(t.Ranges), func(i int) bool { return t.Ranges[i].Last >= slot })
	return i < len(t.Ranges) && t.Ranges[i].Leader == t.Self
}

// Endpoint holds a node's client-facing addresses.
type Endpoint struct {
	ID       cluster.NodeID
	Zone     string // may be empty
	PeerPort int
	// IsDown is set if this node has no connection to that one, which then has no slots.
	IsDown bool
	// At is indexed by listener. The internal address is always set; others may be zero.
	At [command.NumListeners]Address
}

// Address is a host, never empty, and a port.
type Address struct {
	Host string
	Port int
}

// For returns the node's address for a listener. It falls back to the internal address, because omitting the node would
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

// SlotHealth counts slots by the state of their leader.
type SlotHealth struct {
	OK        int // with a leader
	Suspected int // leaderless for less than the call timeout
	Failed    int // leaderless for longer
}

// Link is an established peer connection.
type Link struct {
	Peer        cluster.NodeID
	Outgoing    bool // this node dialed it and sends on it
	Since       time.Time
	QueuedBytes int // waiting to be sent
}

// NewEndpoint builds an Endpoint from host:port addresses in listener order, and reports whether the internal address is valid.
func NewEndpoint(id cluster.NodeID, peer string, addresses ...string) (e Endpoint, ok bool) {
	e.ID, e.PeerPort = id, ParseAddress(peer).Port
	for a, address := range addresses {
		e.At[a] = ParseAddress(address)
	}
	return e, e.At[command.ListenerInternal].Port != 0
}

// ParseAddress parses host:port. It returns the zero Address if address is invalid.
func ParseAddress(address string) Address {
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
