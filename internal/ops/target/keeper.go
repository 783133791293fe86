package target

import (
	"context"
	"errors"
)

// ErrNotNow means that a wish has to wait: nothing was changed, and the same wish may
// be granted a little later.
var ErrNotNow = errors.New("not possible right now")

// Keeper is a Target whose nodes get volumes and machines from somebody else, who also
// takes them back: a KVCluster. Its changing methods return when the wish is recorded.
type Keeper interface {
	Target
	// ReplaceVolume asks for the node to go on with an empty volume. The operator does
	// so when it has proof that the cluster does without the old one.
	ReplaceVolume(ctx context.Context, node string) error
	// SetStopped asks for all nodes to stop, or to run again. Volumes stay.
	SetStopped(ctx context.Context, stopped bool) error

	// Volumes fills in the Volume of every node of the observation, as far as it may be
	// seen.
	Volumes(ctx context.Context, o *Observation) error
	// CloseMachine keeps new pods off a machine. What runs there stays. The error is
	// ErrRefused if there is no such machine, or no other one that pods could go to.
	CloseMachine(ctx context.Context, machine string) error
	// Evict asks a node to leave its machine with its volume. The error is ErrNotNow
	// while the disruption budget does not allow it.
	Evict(ctx context.Context, node string) error
	// Everywhere returns all KVClusters of the same Kubernetes cluster, this one
	// included.
	Everywhere(ctx context.Context) ([]Keeper, error)
}
