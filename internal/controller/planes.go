package controller

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// coordinatorRunner runs the coordinator of one KVCluster, with its background heartbeats, and holds the state kept
// between reconcile passes.
type plane struct {
	uid         types.UID
	coordinator *coordinator.Coordinator
	store       *recordStore
	stop        context.CancelFunc

	// These fields are safe for concurrent use. The KVUser and KVBackup reconcilers reach the nodes through nodeClient.
	peers atomic.Pointer[Peers]
	heard hearsay
	door  atomic.Pointer[door]
	dial  func(coordinator.Seat) cluster.Admin
	// backups is also safe for concurrent use.
	backups backupNews
	// The remaining fields are accessed only by reconcile passes for this KVCluster, which run one at a time.
	//
	// operatorCert is the certificate data behind peers. accessSync is the last user change sent.
	shows sealed
	said  said

	// status is the last status written.
	status writtenStatus
	// last is the coordinator's last result, or nil. restarted is the pod last removed for a restart. replaced holds
	// the nodes whose volumes were replaced on purpose. podFailure is why Kubernetes does not create pods.
	last      *coordinator.Result
	lasting   lasting
	restarted types.UID
	replaced  map[cluster.NodeID]bool
	noPod     podEvent
	// backupSearch is the last search for the backup to restore, or nil.
	sought *sought
	// ownersFixed holds the objects whose owner references the operator may not change.
	ownersFixed map[types.UID]bool
}

// writtenStatus records the last status write: its time, and the status before and after it.
type writtenStatus struct {
	at       time.Time
	from, to v1alpha1.KVClusterStatus
}

// current returns the up-to-date status, given a cached one that may predate the last write.
func (w *writtenStatus) seen(cached v1alpha1.KVClusterStatus) v1alpha1.KVClusterStatus {
	if !w.at.IsZero() && equality.Semantic.DeepEqual(cached, w.from) {
		return *w.to.DeepCopy()
	}
	return cached
}

// runnerSet holds one runner per KVCluster. It is a manager.Runnable that stops all runners and waits for them when the
// manager shuts down.
type planes struct {
	reconciler *Reconciler
	// wake receives the KVClusters for which a heartbeat detected a change.
	wake chan event.GenericEvent

	mu      sync.Mutex
	byName  map[types.NamespacedName]*plane
	stopped bool
	running sync.WaitGroup
}

func newPlanes(r *Reconciler) *planes {
	return &planes{reconciler: r, wake: make(chan event.GenericEvent), byName: map[types.NamespacedName]*plane{}}
}

// Start implements manager.Runnable.
func (p *planes) Start(ctx context.Context) error {
	<-ctx.Done()
	p.mu.Lock()
	p.stopped = true
	for _, one := range p.byName {
		one.stop()
	}
	p.mu.Unlock()
	p.running.Wait()
	return nil
}

// getOrStart returns the runner of a KVCluster, starting it if necessary. A KVCluster that was recreated under the same
// name gets a new runner.
func (p *planes) of(kvc *v1alpha1.KVCluster) *plane {
	key := client.ObjectKeyFromObject(kvc)
	p.mu.Lock()
	defer p.mu.Unlock()
	if one := p.byName[key]; one != nil {
		if one.uid == kvc.UID {
			one.store.remember(kvc.Status.ClusterID)
			return one
		}
		one.stop()
	}
	one := p.start(key, kvc)
	p.byName[key] = one
	return one
}

// status returns the record of a KVCluster's last status write, or a throwaway value if it has no runner.
func (p *planes) status(key types.NamespacedName) *writtenStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	if one := p.byName[key]; one != nil {
		return &one.status
	}
	return &writtenStatus{}
}

// start creates a runner and starts its goroutines. p.mu must be held.
func (p *planes) start(key types.NamespacedName, kvc *v1alpha1.KVCluster) *plane {
	r := p.reconciler
	log := ctrl.Log.WithName("coordinator").WithValues("namespace", key.Namespace, "kvcluster", key.Name)
	store := newRecordStore(r.Client, r.Reader, kvc, r.Clock)
	ctx, stop := context.WithCancel(context.Background())
	one := &plane{uid: kvc.UID, store: store, stop: stop, lasting: lasting{}, replaced: map[cluster.NodeID]bool{}}
	one.ownersFixed = map[types.UID]bool{}
	one.heard.nodes = map[string]cluster.NodeStatus{}
	one.dial = func(seat coordinator.Seat) cluster.Admin { return r.Dial(key, one.peers.Load(), seat) }
	one.coordinator = coordinator.New(coordinator.Config{
		Store:  store,
		Clock:  r.Clock,
		Dial:   func(seat coordinator.Seat) cluster.Admin { return one.heard.listen(seat.Name, one.dial(seat)) },
		Logger: slog.New(logr.ToSlogHandler(log)),
	})
	if p.stopped {
		stop()
		return one
	}
	about := &v1alpha1.KVCluster{}
	about.Namespace, about.Name = key.Namespace, key.Name
	p.running.Go(func() { one.coordinator.Run(ctx) })
	p.running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-one.coordinator.Changed():
			}
			select {
			case <-ctx.Done():
				return
			case p.wake <- event.GenericEvent{Object: about}:
			}
		}
	})
	return one
}

// stop stops the runner of a deleted KVCluster.
func (p *planes) stop(key types.NamespacedName) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if one := p.byName[key]; one != nil {
		one.stop()
		delete(p.byName, key)
	}
}
