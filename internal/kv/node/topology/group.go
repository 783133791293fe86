package topology

import (
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Group presents the cluster as one primary with replicas, which is what Sentinel clients expect. All of its nodes serve
// reads and writes of every key. It is immutable, except for Next.
type Group struct {
	Self cluster.NodeID
	// Primary is the node that clients should use. It is nil if this node knows of none that can serve.
	Primary *Server
	// Servers holds the nodes that are up, including the primary, sorted by ID.
	Servers []Server
	// Next is set once, to the group that replaces this one, so that a reader can follow every change.
	Next atomic.Pointer[Group]
}

// Server holds the addresses at which a node serves Sentinel clients. TLS and Sentinel are zero if it has no such port.
type Server struct {
	ID         cluster.NodeID
	Plain, TLS Address // the standard ports
	Sentinel   Address // the port that serves only discovery
}

// ServerOf returns the addresses that the cluster map has for a member.
func ServerOf(m *cluster.Member) Server {
	return Server{ID: m.ID, Plain: ParseAddress(m.RESPAddress), TLS: ParseAddress(m.RESPTLSAddress), Sentinel: ParseAddress(m.SentinelAddress)}
}
