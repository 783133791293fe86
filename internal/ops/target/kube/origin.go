package kube

import (
	"context"
	"errors"
	"time"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/ops/target"
)

var _ target.Successor = (*Cluster)(nil)

// RequestTakeover implements target.Successor by setting objects.AnnotationTakeOver.
func (cl *Cluster) RequestTakeover(ctx context.Context) error {
	kvc := &v1alpha1.KVCluster{}
	if err := cl.client.Get(ctx, cl.key, kvc); err != nil {
		return err
	}
	annotations := map[string]any{objects.AnnotationTakeOver: kvc.UID}
	if err := cl.mergePatch(ctx, kvc, map[string]any{"metadata": map[string]any{"annotations": annotations}}); err != nil {
		return err
	}
	for timeout := time.After(time.Minute); kvc.Annotations[objects.AnnotationTakeOver] != ""; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-timeout:
			return errors.New("the operator has not passed the request to the nodes yet, and does so when it reaches them")
		case <-time.After(time.Second / 4):
		}
		kvc = &v1alpha1.KVCluster{}
		if err := cl.client.Get(ctx, cl.key, kvc); err != nil {
			return err
		}
	}
	return nil
}
