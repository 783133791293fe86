package kvcluster

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/objects"
)

// annotationUIDRange on a namespace is the range of user IDs that OpenShift assigns to its pods. It rejects pods that ask for others.
const annotationUIDRange = "openshift.io/sa.scc.uid-range"

// platformAssignsIDs reports whether the pods must leave their user and group IDs to OpenShift. A cluster that has started as the
// default user is evidently allowed to, and keeps that user.
func (r *Reconciler) platformAssignsIDs(ctx context.Context, s *scope) (bool, error) {
	if s.kvc.Spec.Pod.SecurityContext != nil || s.oldStatus.ClusterID != "" && s.runsAsDefaultUser() {
		return false, nil
	}
	runner := r.runners.getOrStart(s.kvc)
	if !runner.onOpenShift { // OpenShift adds the annotation shortly after the namespace is created
		var namespace corev1.Namespace
		if err := r.Reader.Get(ctx, client.ObjectKey{Name: s.kvc.Namespace}, &namespace); err != nil && !apierrors.IsForbidden(err) {
			return false, fmt.Errorf("read namespace %s: %w", s.kvc.Namespace, err)
		}
		runner.onOpenShift = namespace.Annotations[annotationUIDRange] != ""
	}
	return runner.onOpenShift, nil
}

func (s *scope) runsAsDefaultUser() bool {
	if s.statefulSet != nil {
		return objects.RunsAsDefaultUser(&s.statefulSet.Spec.Template.Spec)
	}
	for _, pod := range s.pods { // the StatefulSet is being recreated
		return objects.RunsAsDefaultUser(&pod.Spec)
	}
	return false
}
