package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/ops/target"
)

var _ target.Maintainer = (*Cluster)(nil)

// ReplaceVolume implements target.Maintainer.
func (cl *Cluster) ReplaceVolume(ctx context.Context, node string) error {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: cl.key.Namespace, Name: node}}
	annotations := map[string]string{objects.AnnotationReplaceVolume: "true"}
	err := cl.mergePatch(ctx, pod, map[string]any{"metadata": map[string]any{"annotations": annotations}})
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("%w: pod %s does not exist right now: try again after Kubernetes has created it", target.ErrRefused, node)
	}
	return err
}

// SetStopped implements target.Maintainer by setting spec.stopped.
func (cl *Cluster) SetStopped(ctx context.Context, stopped bool) error {
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: cl.key.Namespace, Name: cl.key.Name}}
	err := cl.mergePatch(ctx, kvc, map[string]any{"spec": map[string]any{"stopped": stopped}})
	if err == nil && kvc.Spec.Stopped != stopped {
		// The API server silently drops fields that the CRD does not define.
		err = fmt.Errorf("%w: the installed KVCluster CRD does not support spec.stopped: upgrade the CRD and the operator", target.ErrRefused)
	}
	return err
}

// SetHoldFormat implements target.Target by setting spec.holdFormat.
func (cl *Cluster) SetHoldFormat(ctx context.Context, hold bool) error {
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: cl.key.Namespace, Name: cl.key.Name}}
	err := cl.mergePatch(ctx, kvc, map[string]any{"spec": map[string]any{"holdFormat": hold}})
	if err == nil && kvc.Spec.HoldFormat != hold {
		err = fmt.Errorf("%w: the installed KVCluster CRD does not support spec.holdFormat: upgrade the CRD and the operator", target.ErrRefused)
	}
	return err
}

// Cordon implements target.Maintainer. It is equivalent to kubectl cordon.
func (cl *Cluster) Cordon(ctx context.Context, machine string) error {
	var all corev1.NodeList
	if err := cl.client.List(ctx, &all); err != nil {
		return fmt.Errorf("%w: list Kubernetes nodes: %w", target.ErrRefused, err)
	}
	var names, others []string
	for i := range all.Items {
		m := &all.Items[i]
		names = append(names, m.Name)
		if m.Name != machine && isSchedulable(m) {
			others = append(others, m.Name)
		}
	}
	switch {
	case !slices.Contains(names, machine):
		return fmt.Errorf("%w: Kubernetes node %s not found; the nodes are %s", target.ErrRefused, machine, strings.Join(names, ", "))
	case len(others) == 0:
		return fmt.Errorf("%w: no other Kubernetes node is schedulable: uncordon or add one first", target.ErrRefused)
	}
	return cl.mergePatch(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: machine}},
		map[string]any{"spec": map[string]any{"unschedulable": true}})
}

// isSchedulable reports whether pods can be scheduled on m. Only the control-plane taint is considered, because the
// KVCluster may tolerate others.
func isSchedulable(m *corev1.Node) bool {
	return !m.Spec.Unschedulable &&
		!slices.ContainsFunc(m.Spec.Taints, func(t corev1.Taint) bool { return t.Key == "node-role.kubernetes.io/control-plane" }) &&
		slices.ContainsFunc(m.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
		})
}

// Evict implements target.Maintainer.
func (cl *Cluster) Evict(ctx context.Context, node string) error {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: cl.key.Namespace, Name: node}}
	err := cl.client.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{ObjectMeta: pod.ObjectMeta})
	switch {
	case apierrors.IsNotFound(err):
		return nil // already gone
	case apierrors.IsTooManyRequests(err):
		return fmt.Errorf("%w: %w", target.ErrTryLater, err)
	case apierrors.IsForbidden(err):
		return fmt.Errorf("%w: %w", target.ErrRefused, err)
	}
	return err
}

// AllClusters implements target.Maintainer.
func (cl *Cluster) AllClusters(ctx context.Context) ([]target.Maintainer, error) {
	var all v1alpha1.KVClusterList
	if err := cl.client.List(ctx, &all); err != nil {
		return nil, fmt.Errorf("%w: list the KVClusters of all namespaces: %w", target.ErrRefused, err)
	}
	var out []target.Maintainer
	for i := range all.Items {
		key := client.ObjectKeyFromObject(&all.Items[i])
		if key == cl.key {
			out = append(out, cl)
			continue
		}
		out = append(out, newCluster(cl.client, cl.forward, key))
	}
	return out, nil
}
