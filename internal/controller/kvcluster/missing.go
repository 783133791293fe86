package kvcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
)

// annotationPodsRetried on a StatefulSet holds the time of the last retryPods.
const annotationPodsRetried = "ringkv.dev/pods-retried-at"

// podEvent caches the StatefulSet controller's reason for failing to create a pod.
type podEvent struct {
	at   time.Time // when it was looked up
	text string
}

// handleMissingPods reports why pods are not being created, and has Kubernetes try again. It rejects pods because of a quota, a LimitRange,
// a missing priority class or a claim that is being deleted, and reports this only in events on the StatefulSet.
func (r *Reconciler) handleMissingPods(ctx context.Context, s *scope) error {
	runner, now := r.runners.getOrStart(s.kvc), r.Clock()
	var missing []string
	for n := range s.liveReplicas() {
		if s.pods[n] == nil {
			missing = append(missing, objects.PodName(s.kvc.Name, n))
		}
	}
	if runner.timers.since("pods missing", len(missing) > 0, now) < podGrace {
		return nil
	}
	var err error
	if now.Sub(runner.podFailure.at) >= podGrace {
		runner.podFailure.at = now
		runner.podFailure.text, err = r.podCreateFailure(ctx, s, missing)
		err = errors.Join(err, r.retryPods(ctx, s.statefulSet, now))
	}
	why := cmp.Or(runner.podFailure.text, "no event gives a reason, see kubectl describe statefulset "+objects.StatefulSetName(s.kvc.Name))
	s.refuse(health.PodsRefused, fmt.Sprintf("Kubernetes has not created %s: %s", joinLimited(missing), why))
	return err
}

// retryPods makes the StatefulSet controller try again now, as it does after any change of the StatefulSet. It watches neither claims
// nor quotas, and its delay after a failure doubles up to 1,000 seconds, so an outage would last long after its cause is gone.
func (r *Reconciler) retryPods(ctx context.Context, set *appsv1.StatefulSet, now time.Time) error {
	changed := set.DeepCopy()
	metav1.SetMetaDataAnnotation(&changed.ObjectMeta, annotationPodsRetried, now.UTC().Format(time.RFC3339))
	err := r.Patch(ctx, changed, client.MergeFrom(set))
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("make StatefulSet %s create its missing pods: %w", set.Name, err)
	}
	return nil
}

// podCreateFailure returns the error from the newest FailedCreate event for any of the pods. It bypasses the cache,
// which would otherwise have to hold all events.
func (r *Reconciler) podCreateFailure(ctx context.Context, s *scope, pods []string) (string, error) {
	var found corev1.EventList
	err := r.Reader.List(ctx, &found, client.InNamespace(s.kvc.Namespace), client.MatchingFields{
		"involvedObject.uid": string(s.statefulSet.UID), "reason": "FailedCreate",
	})
	if err != nil {
		return "", fmt.Errorf("list the events of StatefulSet %s: %w", s.statefulSet.Name, err)
	}
	var why string
	var newest time.Time
	for _, e := range found.Items {
		at := e.CreationTimestamp.Time
		for _, t := range []time.Time{e.LastTimestamp.Time, e.EventTime.Time} {
			if t.After(at) {
				at = t
			}
		}
		// "create Pod demo-0 in StatefulSet demo failed error: pods ... is forbidden: ..."
		about, text, _ := strings.Cut(e.Message, " failed error: ")
		for _, pod := range pods {
			if strings.Contains(about+" ", " "+pod+" ") && !at.Before(newest) {
				newest, why = at, text
			}
		}
	}
	return why, nil
}
