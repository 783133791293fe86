package kube

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

var _ target.Promoter = (*Cluster)(nil)

// RequestPromotion implements target.Promoter.
func (cl *Cluster) RequestPromotion(ctx context.Context, p cluster.Promotion) error {
	var promote *v1alpha1.PromoteSpec
	if p.Timeline != 0 {
		promote = &v1alpha1.PromoteSpec{Timeline: int64(p.Timeline), Mode: v1alpha1.PromoteMode(p.Action)}
	}
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: cl.key.Namespace, Name: cl.key.Name}}
	return cl.mergePatch(ctx, kvc, map[string]any{"spec": map[string]any{"promote": promote}})
}

// SetFollowAddress implements target.Follower by setting spec.follow.address.
func (cl *Cluster) SetFollowAddress(ctx context.Context, address string) error {
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: cl.key.Namespace, Name: cl.key.Name}}
	return cl.mergePatch(ctx, kvc, map[string]any{"spec": map[string]any{"follow": map[string]any{"address": address}}})
}
