package resp

import (
	"net"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// Cluster provides the topology for cluster clients. In production it is the node.
type Cluster interface {
	// Topology returns the same pointer until the topology changes.
	Topology() *topology.Topology
	SlotHealth() topology.SlotHealth
	Links() []topology.Link
	// Moved returns the MOVED error that redirects a client to the node serving a slot of database 0. It returns "" if
	// this node serves the slot or the leader is not known for certain.
	Moved(slot uint16, a command.Listener) string
}

// ServeCluster is like Serve, for cluster clients. Commands on keys that another node leads get a MOVED error, and
// CLUSTER commands return the topology. Both use the addresses for audience a. Options.Cluster is required.
func (s *Server) ServeCluster(l net.Listener, a command.Listener) error {
	return s.serve(l, listenerInfo{cluster: true, topologyView: topologyView{audience: a}})
}

// listenerInfo describes the listener that accepted a connection.
type listenerInfo struct {
	cluster bool // the listener serves cluster clients
	topologyView
}

// topologyView selects the addresses and port names that topology replies contain.
type topologyView struct {
	audience command.Listener
	tls      bool
}

const (
	errClusterDisabled = "ERR This instance has cluster support disabled"
)

// replyIfMoved replies with MOVED and returns true if another node leads the command's key. As in Redis, clients expect
// the redirect when a command is queued, not only at EXEC.
func (c *conn) replyIfMoved(spec *command.Spec, args [][]byte, r *command.Reply) bool {
	first, last, _ := spec.KeyRange(args)
	if first > last || ring.IsGrouped(args[last]) { // any node forwards such a key
		return false
	}
	message := c.server.options.Cluster.Moved(ring.ClientSlot(args[last]), c.port.audience)
	if message != "" {
		r.Error(message)
	}
	return message != ""
}

// topologyCache caches encoded topology replies, which clients request frequently, until the topology changes.
type topologyCache struct {
	mu       sync.Mutex
	topology *topology.Topology
	encoded  map[replyKey][]byte
}

type replyKey struct {
	name   string
	proto  uint8
	viewer topologyView
}

// topologyEncoder writes a reply that depends only on the topology and the listener.
type topologyEncoder func(*topology.Topology, topologyView, *command.Reply)

// appendReply appends the named reply to r, calling encode only on a cache miss.
func (t *topologyCache) appendReply(current *topology.Topology, name string, v topologyView, r *command.Reply, encode topologyEncoder) {
	key := replyKey{name, r.Proto, v}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.topology != current {
		t.topology, t.encoded = current, map[replyKey][]byte{}
	}
	reply, ok := t.encoded[key]
	if !ok {
		made := command.Reply{Proto: r.Proto}
		encode(current, v, &made)
		reply = made.Buf
		t.encoded[key] = reply
	}
	r.Buf = append(r.Buf, reply...)
}
