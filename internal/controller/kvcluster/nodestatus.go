package kvcluster

import (
	"context"
	"maps"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// nodeStatusCache holds the last status of each node, by pod name. Nodes whose last request failed are absent.
type nodeStatusCache struct {
	mu    sync.Mutex
	nodes map[string]cluster.NodeStatus // without replicas
}

// all returns a copy of the cached statuses.
func (c *nodeStatusCache) all() map[string]cluster.NodeStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.nodes)
}

// wrap returns an Admin that caches the status responses of the pod's node.
func (c *nodeStatusCache) wrap(pod string, a cluster.Admin) cluster.Admin {
	return &recordingAdmin{Admin: a, pod: pod, cache: c}
}

type recordingAdmin struct {
	cluster.Admin
	pod   string
	cache *nodeStatusCache
}

// Status implements cluster.Admin.
func (a *recordingAdmin) Status(ctx context.Context) (*cluster.NodeStatus, error) {
	s, err := a.Admin.Status(ctx)
	a.cache.mu.Lock()
	defer a.cache.mu.Unlock()
	if err != nil {
		delete(a.cache.nodes, a.pod)
		return nil, err
	}
	n := *s
	n.Replicas = nil
	a.cache.nodes[a.pod] = n
	return s, nil
}
