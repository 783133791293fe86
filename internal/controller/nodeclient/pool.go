package nodeclient

import (
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Pool holds the Nodes of every KVCluster. It is safe for concurrent use.
type Pool struct {
	clock   func() time.Time
	limiter *namespaceLimiter

	mu     sync.Mutex
	byName map[types.NamespacedName]*Nodes
}

// NewPool returns an empty pool for reconcilers that each have the given number of workers.
func NewPool(workers int, clock func() time.Time) *Pool {
	return &Pool{clock: clock, limiter: newNamespaceLimiter(workers), byName: map[types.NamespacedName]*Nodes{}}
}

// Add registers a KVCluster, replacing any earlier one with that name.
func (p *Pool) Add(key types.NamespacedName, dial func(coordinator.MemberSlot) cluster.Admin) *Nodes {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.byName[key] = &Nodes{pool: p, namespace: key.Namespace, dial: dial}
	return p.byName[key]
}

// Remove forgets a KVCluster.
func (p *Pool) Remove(key types.NamespacedName) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.byName, key)
}

// Of returns the nodes of a KVCluster. If it is not registered, every request to them fails with ErrNoNodes.
func (p *Pool) Of(kvc *v1alpha1.KVCluster) *Nodes {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.byName[types.NamespacedName{Namespace: kvc.Namespace, Name: kvc.Name}]; n != nil {
		return n
	}
	return &Nodes{pool: p, namespace: kvc.Namespace}
}

// Nodes gives access to the nodes of one KVCluster. It is safe for concurrent use.
type Nodes struct {
	pool      *Pool
	namespace string
	dial      func(coordinator.MemberSlot) cluster.Admin
	client    atomic.Pointer[Client]
	backups   backupStatusCache
}

// NewClient returns a client for the nodes in the given slots.
func (n *Nodes) NewClient(clusterID string, slots []coordinator.MemberSlot) *Client {
	return &Client{ClusterID: clusterID, Slots: slots, nodes: n, timeout: callTimeout}
}

// Publish sets the value that Client returns.
func (n *Nodes) Publish(c *Client) { n.client.Store(c) }

// Client returns a client for the nodes that were up in the KVCluster's last reconcile pass, or nil.
func (n *Nodes) Client() *Client { return n.client.Load() }

// TryAcquire reports whether a worker may wait on these nodes. If it returns true, the caller must call Release.
func (n *Nodes) TryAcquire() bool { return n.pool.limiter.tryAcquire(n.namespace) }

// Release ends a wait that TryAcquire allowed.
func (n *Nodes) Release() { n.pool.limiter.release(n.namespace) }
