package kube

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

var _ target.Promoter = (*Cluster)(nil)

// RequestPromotion implements target.Promoter.
func (cl *Cluster) RequestPromotion(ctx context.Context, p cluster.Promotion) error {
	var promote map[string]any
	if p.Timeline != 0 {
		// The null removes the value of an earlier promotion.
		if promote = map[string]any{"timeline": p.Timeline, "mode": p.Action, "acceptLoss": nil}; p.AcceptLoss {
			promote["acceptLoss"] = true
		}
	}
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: cl.key.Namespace, Name: cl.key.Name}}
	err := cl.mergePatch(ctx, kvc, map[string]any{"spec": map[string]any{"promote": promote}})
	if stored := kvc.Spec.Promote; err == nil && p.AcceptLoss && stored != nil && !stored.AcceptLoss {
		return errors.New("the failover was requested without --accept-loss, because the installed CRD has no spec.promote.acceptLoss: see " +
			"kubectl kv standby status, and if it is refused, upgrade the CRDs and the operator")
	}
	return err
}

// SetFollowAddress implements target.Follower by setting spec.follow.address.
func (cl *Cluster) SetFollowAddress(ctx context.Context, address string) error {
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: cl.key.Namespace, Name: cl.key.Name}}
	return cl.mergePatch(ctx, kvc, map[string]any{"spec": map[string]any{"follow": map[string]any{"address": address}}})
}
