package target

import (
	"context"
	"errors"

	"github.com/ringkv/ringkv/internal/health"
)

// ErrTryLater means that a request changed nothing and may succeed if it is retried later.
var ErrTryLater = errors.New("not possible right now")

// Maintainer is a Target whose volumes and machines are managed by an orchestrator, that is, a KVCluster. Its mutating
// methods return as soon as the request is recorded.
type Maintainer interface {
	Target
	// ReplaceVolume requests a new, empty volume for the node. The operator proceeds once it has proof that the cluster
	// does not need the old one.
	ReplaceVolume(ctx context.Context, node string) error
	// SetStopped requests that all nodes stop or start again. Volumes are kept.
	SetStopped(ctx context.Context, stopped bool) error

	// LoadVolumes fills in the Volume of every node in o, as far as the user's permissions allow.
	LoadVolumes(ctx context.Context, o *Observation) error
	// Cordon marks a machine as unschedulable without affecting running pods. It returns ErrRefused if the machine does
	// not exist or no other machine is schedulable.
	Cordon(ctx context.Context, machine string) error
	// Evict evicts a node's pod, which keeps its volume. It returns ErrTryLater while the disruption budget forbids the
	// eviction.
	Evict(ctx context.Context, node string) error
	// AllClusters returns all KVClusters in the Kubernetes cluster, including this one.
	AllClusters(ctx context.Context) ([]Maintainer, error)
}

// OutOfServiceCommand returns the command that tells Kubernetes that a machine is shut down, so that it deletes the pods and
// detaches the volumes there.
func OutOfServiceCommand(machine string) string {
	return health.Commands{}.About(health.Subject{Machine: machine}).Expand(health.OutOfServiceCommand)
}
