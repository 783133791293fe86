package kube

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// AddNode implements target.Target by incrementing spec.nodes.
func (cl *Cluster) AddNode(ctx context.Context, n target.NewNode) error {
	if n.Port != 0 || n.Address != "" || n.Zone != "" {
		return fmt.Errorf("%w: Kubernetes chooses the zone and address of a pod: run addnode with only the name %s", target.ErrRefused, n.Name)
	}
	return cl.updateSpec(ctx, func(kvc *v1alpha1.KVCluster) error {
		if err := refuseSingleStep(kvc); err != nil {
			return err
		}
		if next := objects.PodName(cl.key.Name, int(kvc.Spec.Nodes)); n.Name != next {
			return fmt.Errorf("%w: the next node of %s is %s, not %s", target.ErrRefused, cl, next, n.Name)
		}
		kvc.Spec.Nodes++
		return nil
	})
}

// RemoveNode implements target.Target by decrementing spec.nodes.
func (cl *Cluster) RemoveNode(ctx context.Context, name string) error {
	return cl.updateSpec(ctx, func(kvc *v1alpha1.KVCluster) error {
		if err := refuseSingleStep(kvc); err != nil {
			return err
		}
		last := objects.PodName(cl.key.Name, int(kvc.Spec.Nodes)-1)
		if ordinal, ok := objects.Ordinal(cl.key.Name, name); ok && ordinal >= int(kvc.Spec.Nodes) {
			return fmt.Errorf("%w: %s is already outside spec.nodes", target.ErrRefused, name)
		}
		if name != last {
			return fmt.Errorf("%w: a StatefulSet removes its last pod first, which is %s; to move %s to another volume or machine, "+
				"use replacevolume or emptymachine", target.ErrRefused, last, name)
		}
		kvc.Spec.Nodes--
		return nil
	})
}

// refuseSingleStep returns an error if the cluster cannot grow or shrink by one node.
func refuseSingleStep(kvc *v1alpha1.KVCluster) error {
	if step := kvc.Spec.NodesMultipleOf; step > 1 {
		return fmt.Errorf("%w: %s scales by %d nodes at a time (spec.nodesMultipleOf): use kubectl scale", target.ErrRefused, kvc.Name, step)
	}
	return nil
}

// SetReplicationFactor implements target.Target.
func (cl *Cluster) SetReplicationFactor(ctx context.Context, n int) error {
	return cl.updateSpec(ctx, func(kvc *v1alpha1.KVCluster) error {
		kvc.Spec.ReplicationFactor = int32(n)
		return nil
	})
}

// SetDatabases implements target.Target.
func (cl *Cluster) SetDatabases(ctx context.Context, layout ring.Layout) error {
	return cl.updateSpec(ctx, func(kvc *v1alpha1.KVCluster) error {
		wanted := v1alpha1.DatabaseLayout(layout.String())
		if c := meta.FindStatusCondition(kvc.Status.Conditions, v1alpha1.ConditionDatabasesIgnored); c != nil && kvc.Spec.Databases == wanted {
			return errors.New(c.Message)
		}
		kvc.Spec.Databases = wanted
		return nil
	})
}

// SetKeyGroups implements target.Target.
func (cl *Cluster) SetKeyGroups(ctx context.Context, rules []string) error {
	return cl.updateSpec(ctx, func(kvc *v1alpha1.KVCluster) error {
		kvc.Spec.KeyGroups = rules
		return nil
	})
}

// SetGoal implements target.Target.
func (cl *Cluster) SetGoal(ctx context.Context, goal coordinator.Goal) error {
	return cl.updateSpec(ctx, func(kvc *v1alpha1.KVCluster) error {
		kvc.Spec.Rebalance.Goal = v1alpha1.RebalanceGoal(goal.String())
		return nil
	})
}

// Rebalance implements target.Target. It only checks that the cluster exists, because the operator already reconciles
// every second and on every change.
func (cl *Cluster) Rebalance(ctx context.Context) error {
	_, err := cl.get(ctx)
	return err
}

// updateSpec applies edit to the spec and retries on conflict. Of two concurrent updates, either both succeed or the
// second is rejected based on the result of the first.
func (cl *Cluster) updateSpec(ctx context.Context, edit func(*v1alpha1.KVCluster) error) error {
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		kvc, err := cl.get(ctx)
		if err != nil {
			return err
		}
		before := kvc.DeepCopy()
		if err := edit(kvc); err != nil {
			return err
		}
		return cl.client.Patch(ctx, kvc, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	})
	return asRefusal(err)
}
