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
	// Poll is the polling interval; 0 means 500ms.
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
	OperatorLeads       = Budget{Description: "a manager leads", Limit: 60 * time.Second}
	OperatorGone        = Budget{Description: "all managers are gone", Limit: 60 * time.Second}
	LoadReady           = Budget{Description: "the load has written every key", Limit: 90 * time.Second}
	Rebalanced          = Budget{Description: "the KVCluster is Rebalanced as its spec says", Limit: 4 * time.Minute}
	RemovalsChecked     = Budget{Description: "the witness has judged every removal", Limit: 30 * time.Second, Poll: 100 * time.Millisecond}
	AllNodesRespond     = Budget{Description: "every node answers", Limit: 5 * time.Second, Poll: 200 * time.Millisecond}
	MovesBegin          = Budget{Description: "the first move has begun", Limit: 60 * time.Second, Poll: 100 * time.Millisecond}
	ConfigApplied       = Budget{Description: "the nodes know who may come, and with what password", Limit: 90 * time.Second}
	PodReady            = Budget{Description: "every pod is ready again", Limit: 2 * time.Minute}
	AllPodsReady        = Budget{Description: "the cluster serves again after all pods stopped", Limit: 3 * time.Minute}
	VolumeReplaced      = Budget{Description: "the node is back as a new member and filled", Limit: 4 * time.Minute}
	Drained             = Budget{Description: "kubectl drain has emptied the worker", Limit: 2 * time.Minute}
	StatefulSetRepaired = Budget{Description: "the StatefulSet is as the operator wants it", Limit: 60 * time.Second}
	SpecRejected        = Budget{Description: "the wish is refused or Blocked with its reason", Limit: 30 * time.Second}
	NothingMoves        = Budget{Description: "nothing moves when the operator is back", Limit: 30 * time.Second}
	Recovered           = Budget{Description: "the cluster is whole after all kinds of faults came at once", Limit: 4 * time.Minute}
	ReplicasEqual       = Budget{Description: "all copies of each partition are equal", Limit: time.Minute}
	Deleted             = Budget{Description: "a deleted KVCluster is gone with its objects", Limit: 2 * time.Minute}
	BackupComplete      = Budget{Description: "a backup that was asked for is whole", Limit: time.Minute}
	ContainerRestarted  = Budget{Description: "the container was started again", Limit: 60 * time.Second, Poll: 200 * time.Millisecond}
	Settled             = Budget{Description: "the cluster is at rest: status unchanged for a while", Limit: 2 * time.Minute}
)

// NoLimit is the pause budget of scenarios that stop the whole cluster. They only check that no data is lost.
var NoLimit = Budget{Description: "nothing is lost, however long it takes"}

func (b Budget) poll() time.Duration {
	if b.Poll == 0 {
		return 500 * time.Millisecond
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
