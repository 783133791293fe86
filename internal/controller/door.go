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
type door struct {
	clusterID string
	guarded   bool // connections are authenticated and encrypted with peer TLS
	seats     []coordinator.Seat
	dial      func(coordinator.Seat) cluster.Admin
	patience  time.Duration // per node; 0 means nodeCallTimeout
}

// backupTimeout is the per-node timeout of requests that access a bucket.
const backupTimeout = 10 * time.Second

// withBackupTimeout returns a copy of the client for requests that access a bucket.
func (d *door) toBucket() *door {
	if d == nil {
		return nil
	}
	far := *d
	far.patience = backupTimeout
	return &far
}

// newNodeClient returns a client for the nodes that are up, or nil if the cluster is not known to be initialized.
func (s *scope) openDoor(one *plane) *door {
	if s.plane == nil || !s.plane.Initialized {
		return nil
	}
	d := &door{
		clusterID: s.plane.ClusterID, dial: one.dial,
		guarded: s.peerTLSMode() == v1alpha1.PeerTLSRequired,
	}
	for _, seat := range s.seats {
		if answers(s.plane, seat.Name) {
			d.seats = append(d.seats, seat)
		}
	}
	return d
}

// nodeClient returns the node client of a KVCluster, or nil if it has none yet.
func (p *planes) door(key types.NamespacedName) *door {
	if one := p.get(key); one != nil {
		return one.door.Load()
	}
	return nil
}

// get returns the runner of a KVCluster, or nil.
func (p *planes) get(key types.NamespacedName) *plane {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byName[key]
}

// nodeCallTimeout bounds a request to one node, including a change that must be applied cluster-wide.
const doorTimeout = 4 * time.Second

var (
	errNoDoor    = errors.New("the nodes are not responding, or have not started")
	errUnguarded = errors.New("TLS between nodes is not enabled yet")
)

// callAnyNode calls do on each node in turn until it succeeds or fails permanently. A sensitive request, one that
// contains password hashes, is only sent over peer TLS.
func ask[Node, Answer any](ctx context.Context, r *Reconciler, namespace string, d *door, secret bool, do func(context.Context, Node) (Answer, error)) (answer Answer, err error) {
	switch {
	case d == nil || len(d.seats) == 0:
		return answer, errNoDoor
	case secret && !d.guarded:
		return answer, errUnguarded
	case !r.tenants.enter(namespace):
		return answer, errBusy
	}
	defer r.tenants.leave(namespace)
	patience := cmp.Or(d.patience, doorTimeout)
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	err = errNoDoor
	for _, seat := range d.seats {
		node, ok := any(d.dial(seat)).(Node)
		if !ok {
			continue
		}
		one, cancel := context.WithTimeout(ctx, patience)
		answer, err = do(one, node)
		cancel()
		if err == nil || final(err) || ctx.Err() != nil {
			return answer, err
		}
	}
	return answer, err
}

// isPermanent reports whether any other node would return the same error.
func final(err error) bool {
	_, ofBackups := errors.AsType[*cluster.BackupProblem](err)
	return ofBackups || errors.Is(err, cluster.ErrInvalid) || errors.Is(err, cluster.ErrConflict)
}
