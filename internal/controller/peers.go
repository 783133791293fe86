package controller

import (
	"context"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/pki"
)

// Peers describes how to connect to the nodes of one KVCluster. It is immutable.
type Peers struct {
	// Name is the cluster's name in certificates.
	Name pki.Name
	// Identity is the operator's certificate for this cluster, with the CAs it trusts. It is nil if the cluster has no
	// peer TLS.
	Identity *pki.Identity
	// Plain allows plaintext connections to nodes without TLS, as is needed until peer TLS is fully enabled.
	Plain bool
}

// nodeStatusCache holds the last status of each node, by pod name. Nodes whose last request failed are absent.
type nodeStatusCache struct {
	mu    sync.Mutex
	nodes map[string]cluster.NodeStatus // without replicas
}

// all returns a copy of the cached statuses.
func (h *nodeStatusCache) all() map[string]cluster.NodeStatus {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := make(map[string]cluster.NodeStatus, len(h.nodes))
	for pod, n := range h.nodes {
		out[pod] = n
	}
	return out
}

// wrap returns an Admin that caches the status responses of the pod's node.
func (h *nodeStatusCache) wrap(pod string, a cluster.Admin) cluster.Admin {
	return &recordingAdmin{Admin: a, pod: pod, cache: h}
}

type recordingAdmin struct {
	cluster.Admin
	pod   string
	cache *nodeStatusCache
}

// Status implements cluster.Admin.
func (l *recordingAdmin) Status(ctx context.Context) (*cluster.NodeStatus, error) {
	s, err := l.Admin.Status(ctx)
	l.cache.mu.Lock()
	defer l.cache.mu.Unlock()
	if err != nil {
		delete(l.cache.nodes, l.pod)
		return nil, err
	}
	n := *s
	n.Replicas = nil
	l.cache.nodes[l.pod] = n
	return s, nil
}
