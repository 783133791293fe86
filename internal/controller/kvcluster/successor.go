package kvcluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/health"
)

// Before the operator stops a pod that serves, it creates the pod's successor as a dry run. The API server runs admission first, with
// quotas last, and only then finds that the name is taken:
//
//	response                          the successor
//	already exists                    would be admitted
//	exceeded quota                    has passed all other checks. The old pod still counts, so exceededQuota decides
//	the operator may not create pods  is assumed to be admitted, so that an outdated role cannot prevent restarts
//	any other error                   would be rejected, by a LimitRange, Pod Security, a policy or a webhook that is down

// successorCheckInterval is how long the result of a dry run is used.
const successorCheckInterval = 3 * time.Second

// successorCheck is the result of the last dry run.
type successorCheck struct {
	at         time.Time
	pod        types.UID
	generation int64  // of the StatefulSet
	refusal    string // empty if the successor would be admitted
}

// isRefusing reports whether the StatefulSet's current template has been refused recently. set may be nil.
func (c successorCheck) isRefusing(set *appsv1.StatefulSet, now time.Time) bool {
	return c.refusal != "" && set != nil && c.generation == set.Generation && now.Sub(c.at) < 3*podGrace
}

// successorRefusal returns why Kubernetes would not create a pod again, or "". It reports that as a problem.
func (r *Reconciler) successorRefusal(ctx context.Context, s *scope, pod *corev1.Pod) string {
	set := s.statefulSet
	if set == nil {
		return ""
	}
	last, now := &r.runners.getOrStart(s.kvc).successor, r.Clock()
	if last.pod != pod.UID || last.generation != set.Generation || now.Sub(last.at) >= successorCheckInterval {
		*last = successorCheck{at: now, pod: pod.UID, generation: set.Generation}
		if err := r.admitSuccessor(ctx, set, pod); err != nil {
			last.refusal = fmt.Sprintf("%s keeps running, because Kubernetes would not create it again: %v", pod.Name, err)
		}
	}
	if last.refusal != "" && !s.successorRefused {
		s.successorRefused = true
		s.refuse(health.PodsRefused, last.refusal)
	}
	return last.refusal
}

// admitSuccessor returns the error that the StatefulSet controller would get if pod were gone.
func (r *Reconciler) admitSuccessor(ctx context.Context, set *appsv1.StatefulSet, pod *corev1.Pod) error {
	next := successorOf(set, pod)
	err := r.Create(ctx, next.DeepCopy(), client.DryRunAll)
	switch {
	case err == nil, apierrors.IsAlreadyExists(err):
		return nil
	case !apierrors.IsForbidden(err):
		return err
	case strings.Contains(err.Error(), `cannot create resource "pods"`):
		ctrl.LoggerFrom(ctx).Info("cannot check whether a new pod would be admitted; update the operator's role", "pod", pod.Name)
		return nil
	}
	refusal, ok := parseQuotaRefusal(err.Error())
	if !ok {
		return err
	}
	var quotas corev1.ResourceQuotaList
	if err := r.Reader.List(ctx, &quotas, client.InNamespace(pod.Namespace)); err != nil {
		return fmt.Errorf("list the quotas: %w", err)
	}
	why := exceededQuota(quotas.Items, refusal, pod, next)
	if why != "" {
		return errors.New(why)
	}
	return nil
}

// successorOf returns the pod that the StatefulSet controller would create in place of pod; see newVersionedStatefulSetPod in Kubernetes'
// pkg/controller/statefulset.
func successorOf(set *appsv1.StatefulSet, pod *corev1.Pod) *corev1.Pod {
	template := set.Spec.Template.DeepCopy()
	owner := metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("StatefulSet"))
	owner.BlockOwnerDeletion = nil // it would need another permission
	next := &corev1.Pod{Spec: template.Spec, ObjectMeta: metav1.ObjectMeta{
		Namespace: pod.Namespace, Name: pod.Name, Annotations: template.Annotations, OwnerReferences: []metav1.OwnerReference{*owner},
		Labels: map[string]string{
			appsv1.StatefulSetPodNameLabel: pod.Name, appsv1.PodIndexLabel: strings.TrimPrefix(pod.Name, set.Name+"-"),
			appsv1.ControllerRevisionHashLabelKey: set.Status.UpdateRevision,
		},
	}}
	maps.Copy(next.Labels, template.Labels)
	next.Spec.Hostname, next.Spec.Subdomain = pod.Name, set.Spec.ServiceName
	for _, claim := range set.Spec.VolumeClaimTemplates {
		next.Spec.Volumes = append(next.Spec.Volumes, corev1.Volume{Name: claim.Name, VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name + "-" + pod.Name},
		}})
	}
	return next
}
