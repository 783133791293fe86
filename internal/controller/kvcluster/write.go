package kvcluster

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
)

// decideSize sets the desired number of pods. It never scales down if the nodes could not be observed.
func (r *Reconciler) decideSize(ctx context.Context, s *scope) error {
	var members []int
	for _, slot := range s.slots {
		// If the nodes could not be observed, any slot may hold a member.
		if n, ok := objects.Ordinal(s.kvc.Name, slot.Name); ok && s.result == nil {
			members = append(members, n)
		}
	}
	if s.result != nil {
		members = memberOrdinals(s.kvc.Name, s.result.Members)
	}
	s.podsRefused = r.runners.getOrStart(s.kvc).timers.since("unwanted pods missing", s.lacksUnwantedPod(), r.Clock()) > podGrace
	if len(departures(s, r.Clock())) > 0 {
		// A claim that the cache does not show yet would not be marked, and would be left behind.
		if err := r.observePods(ctx, r.Reader, s); err != nil {
			s.skipStatus = true
			return err
		}
		s.departures = departures(s, r.Clock())
	}
	s.replicas = replicas(s.wanted(), s.liveReplicas(), members, s.departures)
	return nil
}

// applyObjects applies the cluster's objects, the StatefulSet last. A rejection that the user can fix is recorded as a
// finding and does not block the other objects.
func (r *Reconciler) applyObjects(ctx context.Context, s *scope) error {
	c := s.kvc
	var failures []error
	apply := func(live client.Object, config any) {
		if _, err := r.applier.apply(ctx, c, live, config); err != nil && !r.reportWriteError(s, err) {
			failures = append(failures, err)
		}
	}
	apply(orNil(s.account), objects.ServiceAccount(c))
	apply(orNil(s.headless), objects.HeadlessService(c))
	apply(orNil(s.service), objects.ClientService(s.withPortsServed(), s.service))
	failures = append(failures, r.applyBudget(ctx, s))
	if policy := objects.NetworkPolicy(c, r.Namespace); policy != nil {
		apply(orNil(s.policy), policy)
	} else if s.policy != nil {
		failures = append(failures, kubeutil.Delete(ctx, r, "NetworkPolicy", s.policy))
	}
	return errors.Join(append(failures, r.applyStatefulSet(ctx, s))...)
}

// applyStatefulSet applies the StatefulSet. Unlike for the other objects, every failure is returned as an error,
// because pod restarts depend on its template.
func (r *Reconciler) applyStatefulSet(ctx context.Context, s *scope) error {
	if s.statefulSet == nil && s.mayBeNew {
		return nil // its pods could start without a password
	}
	if later, err := r.recreateClaims(ctx, s); err != nil || later {
		return err
	}
	if later, err := r.changeStorageClass(ctx, s); err != nil || later {
		return err
	}
	assignedIDs, err := r.platformAssignsIDs(ctx, s)
	if err != nil {
		return err
	}
	in := objects.StatefulSetInput{
		Replicas: int32(s.replicas), Image: r.image(s), TLS: s.tls, Security: s.security, Live: s.statefulSet,
		Backup: s.backupMounts, Restore: s.restoreMounts(), AssignedIDs: assignedIDs, RestartedAt: s.restartedAt(),
		VolumeSize: s.kvc.Spec.Storage.Size, VolumeClass: s.kvc.Spec.Storage.StorageClassName,
	}
	if s.statefulSet != nil { // its claim template is immutable
		in.VolumeSize, in.VolumeClass = claimTemplate(s.statefulSet)
	}
	changed, err := r.applier.apply(ctx, s.kvc, orNil(s.statefulSet), objects.StatefulSet(s.kvc, in))
	if err != nil {
		r.reportWriteError(s, err)
		return err
	}
	set := s.statefulSet
	s.applied = true
	s.templateUnseen = changed || set == nil || set.Status.ObservedGeneration < max(set.Generation, r.applier.generation(set.UID))
	if s.statefulSet != nil && s.replicas < s.liveReplicas() {
		for _, d := range s.departures {
			if d.ordinal >= s.replicas {
				r.event(s, corev1.EventTypeNormal, "NodeRemoved", "ScaleIn", "%s", d.why)
			}
		}
	} else if live := s.liveReplicas(); s.statefulSet != nil && s.replicas > live {
		r.event(s, corev1.EventTypeNormal, "PodsAdded", "ScaleOut", "scaling the StatefulSet from %d to %d pods", live, s.replicas)
	}
	r.warnAboutStandby(s)
	return nil
}

// reportWriteError records a failed write as a finding if the user can fix it, and reports whether it did. Transient
// errors are only retried.
func (r *Reconciler) reportWriteError(s *scope, err error) bool {
	var foreign *kubeutil.NotOwnedError
	switch {
	case errors.As(err, &foreign):
		s.refuse(health.NotOurs, foreign.Error())
	case apierrors.IsInvalid(err), apierrors.IsForbidden(err), apierrors.IsBadRequest(err):
		s.refuse(health.ApplyFailed, err.Error())
	default:
		return false
	}
	return true
}

// objectPointer is a pointer to the Kubernetes object T.
type objectPointer[T any] interface {
	*T
	client.Object
}

// orNil converts p to a client.Object, returning a nil interface for a nil pointer.
func orNil[T any, P objectPointer[T]](p P) client.Object {
	if p == nil {
		return nil
	}
	return p
}
