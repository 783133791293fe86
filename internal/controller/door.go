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

// door is the way to ask the nodes of a KVCluster for something, such as other users or a backup,
// as its last pass left it. It does not change.
type door struct {
	clusterID string
	guarded   bool // who is asked has proved to be a node of this cluster, and nobody listens
	seats     []coordinator.Seat
	dial      func(coordinator.Seat) cluster.Admin
	patience  time.Duration // that one node gets; 0: doorTimeout
}

// backupTimeout is what a node gets that has to look into a bucket first.
const backupTimeout = 10 * time.Second

// toBucket is the way for questions that take a look into a bucket.
func (d *door) toBucket() *door {
	if d == nil {
		return nil
	}
	far := *d
	far.patience = backupTimeout
	return &far
}

// openDoor returns the way to the nodes that answer; nil while there is none.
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

// door returns the way to the nodes of a KVCluster; nil while there is none.
func (p *planes) door(key types.NamespacedName) *door {
	if one := p.get(key); one != nil {
		return one.door.Load()
	}
	return nil
}

// get returns the plane of a KVCluster; nil if there is none.
func (p *planes) get(key types.NamespacedName) *plane {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byName[key]
}

// doorTimeout bounds how long one node may take, also for a change that comes into force
// everywhere.
const doorTimeout = 4 * time.Second

var (
	errNoDoor    = errors.New("the nodes are not responding, or have not started")
	errUnguarded = errors.New("TLS between nodes is not enabled yet")
)

// ask has one node after the other do something until one has an answer. What has hashes in it
// is secret, and goes to nobody who has not proved to be a node.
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

// final tells whether another node would say the same.
func final(err error) bool {
	_, ofBackups := errors.AsType[*cluster.BackupProblem](err)
	return ofBackups || errors.Is(err, cluster.ErrInvalid) || errors.Is(err, cluster.ErrConflict)
}
