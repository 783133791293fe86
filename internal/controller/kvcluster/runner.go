package kvcluster

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/record"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// coordinatorRunner runs the coordinator of one KVCluster, with its background heartbeats, and holds the state kept
// between reconcile passes.
type coordinatorRunner struct {
	uid         types.UID
	coordinator *coordinator.Coordinator
	store       *record.Store
	stop        context.CancelFunc
	dial        func(coordinator.MemberSlot) cluster.Admin

	// These fields are safe for concurrent use. The KVUser and KVBackup reconcilers share nodes.
	peers        atomic.Pointer[nodeclient.Peers]
	nodeStatuses nodeStatusCache
	nodes        *nodeclient.Nodes

	// The remaining fields are accessed only by reconcile passes for this KVCluster, which run one at a time.
	//
	// operatorCert is the certificate data behind peers. accessSync is the last user change sent.
	operatorCert certBundle
	accessSync   userSync
	// declaredUsers is for deleteLeftoverUsers.
	declaredUsers declaredUsers
	// clientTLS is the state last announced to the KVUser reconciler.
	clientTLS clientTLS

	// status is the last status written.
	status writtenStatus
	// last is the coordinator's last result, or nil. restarted is the pod last removed for a restart. replaced holds
	// the nodes whose volumes were replaced on purpose. podFailure is why Kubernetes does not create pods.
	last       *coordinator.Result
	timers     conditionTimers
	restarted  types.UID
	replaced   map[cluster.NodeID]bool
	podFailure podEvent
	arrivals   podArrivals
	// machines, by pod name, and stranded, by claim, are the last results of checkMachines.
	machines  map[string]machineCheck
	stranded  map[types.UID]bool
	successor successorCheck
	// backupSearch is the last search for the backup to restore, or nil.
	backupSearch *backupSearch
	// onOpenShift is true once the namespace is known to have a range of user IDs.
	onOpenShift bool
	imageCheck  imageCheck
	// generation is the generation of the spec that the stall timer runs for.
	generation int64
	// ownersFixed holds the objects whose owner references the operator may not change.
	ownersFixed map[types.UID]bool
}

// writtenStatus records the last status write: its time, and the status before and after it.
type writtenStatus struct {
	at       time.Time
	from, to v1alpha1.KVClusterStatus
}

// current returns the up-to-date status, given a cached one that may predate the last write.
func (w *writtenStatus) current(cached v1alpha1.KVClusterStatus) v1alpha1.KVClusterStatus {
	if !w.at.IsZero() && equality.Semantic.DeepEqual(cached, w.from) {
		return *w.to.DeepCopy()
	}
	return cached
}

// runnerSet holds one runner per KVCluster. It is a manager.Runnable that stops all runners and waits for them when the
// manager shuts down.
type runnerSet struct {
	reconciler *Reconciler
	log        logr.Logger
	// wake receives the KVClusters for which a heartbeat detected a change.
	wake chan event.GenericEvent

	mu      sync.Mutex
	byName  map[types.NamespacedName]*coordinatorRunner
	stopped bool
	running sync.WaitGroup
}

func newRunnerSet(r *Reconciler, log logr.Logger) *runnerSet {
	return &runnerSet{reconciler: r, log: log, wake: make(chan event.GenericEvent), byName: map[types.NamespacedName]*coordinatorRunner{}}
}

// Start implements manager.Runnable.
func (s *runnerSet) Start(ctx context.Context) error {
	<-ctx.Done()
	s.mu.Lock()
	s.stopped = true
	for _, runner := range s.byName {
		runner.stop()
	}
	s.mu.Unlock()
	s.running.Wait()
	return nil
}

// getOrStart returns the runner of a KVCluster, starting it if necessary. A KVCluster that was recreated under the same
// name gets a new runner.
func (s *runnerSet) getOrStart(kvc *v1alpha1.KVCluster) *coordinatorRunner {
	key := client.ObjectKeyFromObject(kvc)
	s.mu.Lock()
	defer s.mu.Unlock()
	if runner := s.byName[key]; runner != nil {
		if runner.uid == kvc.UID {
			runner.store.SetClusterID(kvc.Status.ClusterID)
			return runner
		}
		runner.stop()
	}
	runner := s.start(key, kvc)
	s.byName[key] = runner
	return runner
}

// status returns the record of a KVCluster's last status write, or a throwaway value if it has no runner.
func (s *runnerSet) status(key types.NamespacedName) *writtenStatus {
	if runner := s.get(key); runner != nil {
		return &runner.status
	}
	return &writtenStatus{}
}

// start creates a runner and starts its goroutines. s.mu must be held.
func (s *runnerSet) start(key types.NamespacedName, kvc *v1alpha1.KVCluster) *coordinatorRunner {
	r := s.reconciler
	log := s.log.WithName("coordinator").WithValues("namespace", key.Namespace, "kvcluster", key.Name)
	store := record.NewStore(r.Client, r.Reader, kvc, r.Clock)
	ctx, stop := context.WithCancel(context.Background())
	runner := &coordinatorRunner{uid: kvc.UID, store: store, stop: stop, timers: conditionTimers{}, replaced: map[cluster.NodeID]bool{}}
	runner.ownersFixed = map[types.UID]bool{}
	runner.nodeStatuses.nodes = map[string]cluster.NodeStatus{}
	dial := func(slot coordinator.MemberSlot) cluster.Admin { return r.Dial(key, runner.peers.Load(), slot) }
	runner.dial, runner.nodes = dial, r.Nodes.Add(key, dial)
	runner.coordinator = coordinator.New(coordinator.Config{
		Store: store,
		Clock: r.Clock,
		Dial: func(slot coordinator.MemberSlot) cluster.Admin {
			return runner.nodeStatuses.wrap(slot.Name, dial(slot))
		},
		Logger: slog.New(logr.ToSlogHandler(log)),
	})
	if s.stopped {
		stop()
		return runner
	}
	about := &v1alpha1.KVCluster{}
	about.Namespace, about.Name = key.Namespace, key.Name
	s.running.Go(func() { runner.coordinator.Run(ctx) })
	s.running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-runner.coordinator.Changed():
			}
			select {
			case <-ctx.Done():
				return
			case s.wake <- event.GenericEvent{Object: about}:
			}
		}
	})
	return runner
}

// stop stops the runner of a deleted KVCluster.
func (s *runnerSet) stop(key types.NamespacedName) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if runner := s.byName[key]; runner != nil {
		runner.stop()
		delete(s.byName, key)
		s.reconciler.Nodes.Remove(key)
	}
}

// get returns the runner of a KVCluster, or nil.
func (s *runnerSet) get(key types.NamespacedName) *coordinatorRunner {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byName[key]
}
