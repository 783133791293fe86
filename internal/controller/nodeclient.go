package controller

import (
	"cmp"
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// nodeClient sends admin requests, such as user changes and backups, to the nodes that a KVCluster had in its last
// pass. It is immutable.
type nodeClient struct {
	clusterID string
	secure    bool // connections are authenticated and encrypted with peer TLS
	slots     []coordinator.MemberSlot
	dial      func(coordinator.MemberSlot) cluster.Admin
	timeout   time.Duration // per node; 0 means nodeCallTimeout
}

// backupTimeout is the per-node timeout of requests that access a bucket.
const backupTimeout = 10 * time.Second

// withBackupTimeout returns a copy of the client for requests that access a bucket.
func (d *nodeClient) withBackupTimeout() *nodeClient {
	if d == nil {
		return nil
	}
	far := *d
	far.timeout = backupTimeout
	return &far
}

// newNodeClient returns a client for the nodes that are up, or nil if the cluster is not known to be initialized.
func (s *scope) newNodeClient(runner *coordinatorRunner) *nodeClient {
	if s.result == nil || !s.result.Initialized {
		return nil
	}
	d := &nodeClient{
		clusterID: s.result.ClusterID, dial: runner.dial,
		secure: s.peerTLSMode() == v1alpha1.PeerTLSRequired,
	}
	for _, slot := range s.slots {
		if isNodeUp(s.result, slot.Name) {
			d.slots = append(d.slots, slot)
		}
	}
	return d
}

// nodeClient returns the node client of a KVCluster, or nil if it has none yet.
func (p *runnerSet) nodeClient(key types.NamespacedName) *nodeClient {
	if runner := p.get(key); runner != nil {
		return runner.nodeClient.Load()
	}
	return nil
}

// get returns the runner of a KVCluster, or nil.
func (p *runnerSet) get(key types.NamespacedName) *coordinatorRunner {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byName[key]
}

// nodeCallTimeout bounds a request to one node, including a change that must be applied cluster-wide.
const nodeCallTimeout = 4 * time.Second

var (
	errNoNodes   = errors.New("the nodes are not responding, or have not started")
	errNoPeerTLS = errors.New("TLS between nodes is not enabled yet")
)

// callAnyNode calls do on each node in turn until it succeeds or fails permanently. A sensitive request, one that
// contains password hashes, is only sent over peer TLS.
func callAnyNode[Node, Answer any](ctx context.Context, r *Reconciler, namespace string, nc *nodeClient, sensitive bool, do func(context.Context, Node) (Answer, error)) (answer Answer, err error) {
	switch {
	case nc == nil || len(nc.slots) == 0:
		return answer, errNoNodes
	case sensitive && !nc.secure:
		return answer, errNoPeerTLS
	case !r.limiter.tryAcquire(namespace):
		return answer, errBusy
	}
	defer r.limiter.release(namespace)
	timeout := cmp.Or(nc.timeout, nodeCallTimeout)
	ctx, cancel := context.WithTimeout(ctx, 2*timeout)
	defer cancel()
	err = errNoNodes
	for _, slot := range nc.slots {
		node, ok := any(nc.dial(slot)).(Node)
		if !ok {
			continue
		}
		callCtx, cancel := context.WithTimeout(ctx, timeout)
		answer, err = do(callCtx, node)
		cancel()
		if err == nil || isPermanent(err) || ctx.Err() != nil {
			return answer, err
		}
	}
	return answer, err
}

// isPermanent reports whether any other node would return the same error.
func isPermanent(err error) bool {
	_, ofBackups := errors.AsType[*cluster.BackupProblem](err)
	return ofBackups || errors.Is(err, cluster.ErrInvalid) || errors.Is(err, cluster.ErrConflict)
}
