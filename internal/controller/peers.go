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
type hearsay struct {
	mu    sync.Mutex
	nodes map[string]cluster.NodeStatus // without replicas
}

// all returns a copy of the cached statuses.
func (h *hearsay) all() map[string]cluster.NodeStatus {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := make(map[string]cluster.NodeStatus, len(h.nodes))
	for pod, n := range h.nodes {
		out[pod] = n
	}
	return out
}

// wrap returns an Admin that caches the status responses of the pod's node.
func (h *hearsay) listen(pod string, a cluster.Admin) cluster.Admin {
	return &listener{Admin: a, pod: pod, to: h}
}

type listener struct {
	cluster.Admin
	pod string
	to  *hearsay
}

// Status implements cluster.Admin.
func (l *listener) Status(ctx context.Context) (*cluster.NodeStatus, error) {
	s, err := l.Admin.Status(ctx)
	l.to.mu.Lock()
	defer l.to.mu.Unlock()
	if err != nil {
		delete(l.to.nodes, l.pod)
		return nil, err
	}
	n := *s
	n.Replicas = nil
	l.to.nodes[l.pod] = n
	return s, nil
}
