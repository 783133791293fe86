package kube

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/ops/target"
)

var _ target.Recoverer = (*Cluster)(nil)

// ConfirmRecovery implements target.Recoverer by setting objects.AnnotationConfirmRecovery.
func (cl *Cluster) ConfirmRecovery(ctx context.Context, id string) error {
	annotations := map[string]any{objects.AnnotationConfirmRecovery: id}
	if id == "" {
		annotations[objects.AnnotationConfirmRecovery] = nil
	}
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: cl.key.Namespace, Name: cl.key.Name}}
	return cl.mergePatch(ctx, kvc, map[string]any{"metadata": map[string]any{"annotations": annotations}})
}
