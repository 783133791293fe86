package kube

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// AddNode implements target.Target by incrementing spec.nodes.
func (k *Cluster) AddNode(ctx context.Context, n target.NewNode) error {
	if n.Port != 0 || n.Address != "" || n.Zone != "" {
		return fmt.Errorf("%w: Kubernetes chooses the zone and address of a pod: run addnode with only the name %s", target.ErrRefused, n.Name)
	}
	return k.updateSpec(ctx, func(kvc *v1alpha1.KVCluster) error {
		if next := objects.PodName(k.key.Name, int(kvc.Spec.Nodes)); n.Name != next {
			return fmt.Errorf("%w: the next node of %s is %s, not %s", target.ErrRefused, k, next, n.Name)
		}
		kvc.Spec.Nodes++
		return nil
	})
}

// RemoveNode implements target.Target by decrementing spec.nodes.
func (k *Cluster) RemoveNode(ctx context.Context, name string) error {
	return k.updateSpec(ctx, func(kvc *v1alpha1.KVCluster) error {
		last := objects.PodName(k.key.Name, int(kvc.Spec.Nodes)-1)
		if ordinal, ok := objects.Ordinal(k.key.Name, name); ok && ordinal >= int(kvc.Spec.Nodes) {
			return fmt.Errorf("%w: %s is already outside spec.nodes", target.ErrRefused, name)
		}
		if name != last {
			return fmt.Errorf("%w: a StatefulSet removes its last pod first, which is %s; to move %s to another volume or machine, use replacevolume or emptymachine", target.ErrRefused, last, name)
		}
		kvc.Spec.Nodes--
		return nil
	})
}

// SetReplicationFactor implements target.Target.
func (k *Cluster) SetReplicationFactor(ctx context.Context, n int) error {
	return k.updateSpec(ctx, func(kvc *v1alpha1.KVCluster) error {
		kvc.Spec.ReplicationFactor = int32(n)
		return nil
	})
}

// Rebalance implements target.Target. It only checks that the cluster exists, because the operator already reconciles
// every second and on every change.
func (k *Cluster) Rebalance(ctx context.Context) error {
	_, err := k.get(ctx)
	return err
}

// updateSpec applies edit to the spec and retries on conflict. Of two concurrent updates, either both succeed or the
// second is rejected based on the result of the first.
func (k *Cluster) updateSpec(ctx context.Context, edit func(*v1alpha1.KVCluster) error) error {
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		kvc, err := k.get(ctx)
		if err != nil {
			return err
		}
		before := kvc.DeepCopy()
		if err := edit(kvc); err != nil {
			return err
		}
		return k.client.Patch(ctx, kvc, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	})
	if apierrors.IsInvalid(err) || apierrors.IsForbidden(err) {
		return fmt.Errorf("%w: %w", target.ErrRefused, err)
	}
	return err
}
