package framework

import (
	"context"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
)

// Budget describes an awaited condition and its time limit.
type Budget struct {
	Description string
	Limit       time.Duration
	// Poll is the polling interval; 0 means 250ms.
	Poll time.Duration
}

// Guarantees to users. These must not be relaxed for a slow machine.
var (
	// FirstAvailable bounds the time from `kubectl apply` of a new KVCluster until it is Available.
	FirstAvailable = Budget{Description: "a new KVCluster is Available", Limit: 60 * time.Second}
	// MaxPause bounds any single read or write, including retries, during a single failure or a rebalance.
	MaxPause = Budget{Description: "no operation takes longer", Limit: 2 * time.Second}
	// IdleWindow is how long a converged cluster is watched for API writes.
	IdleWindow = Budget{Description: "a converged cluster causes no API writes", Limit: 60 * time.Second}
	// OperatorOutage is how long the operator stays down while a node restarts.
	OperatorOutage = Budget{Description: "the data path works without the operator", Limit: 60 * time.Second}
)

// Timeouts for everything else, sized for a two-core machine that runs all four Kubernetes nodes.
var (
	OperatorInstalled   = Budget{Description: "helm has installed the operator", Limit: 2 * time.Minute}
	OperatorLeads       = Budget{Description: "a manager holds the leader lease", Limit: 60 * time.Second}
	OperatorGone        = Budget{Description: "all managers are gone", Limit: 60 * time.Second}
	LoadReady           = Budget{Description: "the load has written every key", Limit: 90 * time.Second}
	Rebalanced          = Budget{Description: "the KVCluster matches its spec and is Rebalanced", Limit: 4 * time.Minute}
	Merged              = Budget{Description: "the partitions have merged", Limit: 3 * time.Minute}
	LayoutChanged       = Budget{Description: "the cluster has the fewest partitions", Limit: 8 * time.Minute}
	RemovalsChecked     = Budget{Description: "all removed pods are checked", Limit: 30 * time.Second, Poll: 100 * time.Millisecond}
	AllNodesRespond     = Budget{Description: "every node responds", Limit: 5 * time.Second, Poll: 200 * time.Millisecond}
	MovesBegin          = Budget{Description: "the first move has started", Limit: 60 * time.Second, Poll: 100 * time.Millisecond}
	ConfigApplied       = Budget{Description: "the nodes have applied the configuration", Limit: 90 * time.Second}
	PodReady            = Budget{Description: "every pod is ready again", Limit: 2 * time.Minute}
	NodeRestarted       = Budget{Description: "a rolling restart has finished with one more node", Limit: 80 * time.Second}
	AllPodsReady        = Budget{Description: "the cluster serves again after all pods stopped", Limit: 3 * time.Minute}
	VolumeReplaced      = Budget{Description: "the node has rejoined as a new member and its replicas are rebuilt", Limit: 4 * time.Minute}
	VolumesMoved        = Budget{Description: "every volume has been replaced", Limit: 8 * time.Minute}
	Repaired            = Budget{Description: "all objects are back, and doctor agrees", Limit: 6 * time.Minute, Poll: 3 * time.Second}
	Probed              = Budget{Description: "the prober has tried every port", Limit: 3 * time.Minute}
	Drained             = Budget{Description: "kubectl drain has finished", Limit: 2 * time.Minute}
	StatefulSetRepaired = Budget{Description: "the operator has reverted the StatefulSet", Limit: 60 * time.Second}
	SpecRejected        = Budget{Description: "the change is refused with a reason", Limit: 30 * time.Second}
	NothingMoves        = Budget{Description: "no replica moves and no pod restarts after the operator returns", Limit: 30 * time.Second}
	Recovered           = Budget{Description: "the cluster has recovered from a round of faults", Limit: 4 * time.Minute}
	ReplicasEqual       = Budget{Description: "all replicas of each partition are identical", Limit: time.Minute}
	Deleted             = Budget{Description: "a deleted KVCluster and its objects are gone", Limit: 2 * time.Minute}
	WriteAccepted       = Budget{Description: "a retried write is acknowledged", Limit: time.Minute}
	BackupComplete      = Budget{Description: "the requested backup is complete", Limit: time.Minute}
	TieredDataMoved     = Budget{Description: "ten times the memory limit has been moved, backed up or restored", Limit: 10 * time.Minute}
	ContainerRestarted  = Budget{Description: "the container has restarted", Limit: 60 * time.Second, Poll: 200 * time.Millisecond}
	CertificateLoaded   = Budget{Description: "the kubelet has updated the mounted certificate", Limit: 15 * time.Second}
	Autoscaled          = Budget{Description: "the autoscaler has scaled the KVCluster", Limit: time.Minute}
	Settled             = Budget{Description: "the API server receives no more writes", Limit: 2 * time.Minute}
)

// NoLimit is the pause budget of scenarios that stop the whole cluster. They only check that no data is lost.
var NoLimit = Budget{Description: "no data is lost; pauses are not limited"}

func (b Budget) poll() time.Duration {
	if b.Poll == 0 {
		return 250 * time.Millisecond
	}
	return b.Poll
}

// Within polls until check passes, and fails the spec if the budget expires first.
func Within(ctx context.Context, b Budget, check func(g gomega.Gomega)) {
	ginkgo.GinkgoHelper()
	gomega.Eventually(ctx, check).WithTimeout(b.Limit).WithPolling(b.poll()).Should(gomega.Succeed(), "within %s: %s", b.Limit, b.Description)
}

// Throughout polls for the duration of the budget, and fails the spec if check ever fails.
func Throughout(ctx context.Context, b Budget, check func(g gomega.Gomega)) {
	ginkgo.GinkgoHelper()
	gomega.Consistently(ctx, check).WithTimeout(b.Limit).WithPolling(b.poll()).Should(gomega.Succeed(), "for %s: %s", b.Limit, b.Description)
}
