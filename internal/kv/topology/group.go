package topology

import "github.com/ringkv/ringkv/internal/kv/cluster"

// Group presents the cluster as one primary with replicas, which is what Sentinel clients expect. All of its nodes serve
// reads and writes of every key. It is immutable.
type Group struct {
	Self cluster.NodeID
	// Primary is the node that clients should use. It is nil if this node knows of none that can serve.
	Primary *Server
	// Servers holds the nodes that are up, including the primary, sorted by ID.
	Servers []Server
	// Previous is the latest earlier group that had another primary, or nil. Its own Previous is nil.
	Previous *Group
}

// Server holds the addresses at which a node serves Sentinel clients. TLS and Sentinel are zero if it has no such port.
type Server struct {
	ID         cluster.NodeID
	Plain, TLS Address // the standard ports
	Sentinel   Address // the port that serves only discovery
}
