package kvcluster

import (
	"context"
	"errors"
	"fmt"
	"net"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// externalAccess is the state of spec.externalAccess in one pass.
type externalAccess struct {
	services map[int]*corev1.Service // the live Services, by ordinal
	pending  []string                // Services that have no address yet, or that just changed
}

// observeExternalServices reads the Service of each pod, including orphaned ones.
func observeExternalServices(ctx context.Context, reader client.Reader, s *scope) error {
	var list corev1.ServiceList
	if err := reader.List(ctx, &list, client.InNamespace(s.kvc.Namespace), client.MatchingLabels(objects.Labels(s.kvc))); err != nil {
		return fmt.Errorf("list Services: %w", err)
	}
	s.external.services = map[int]*corev1.Service{}
	for i := range list.Items {
		service := &list.Items[i]
		ours := metav1.IsControlledBy(service, s.kvc) || metav1.GetControllerOf(service) == nil
		if ordinal, ok := objects.ExternalServiceOrdinal(s.kvc.Name, service.Name); ok && ours {
			s.external.services[ordinal] = service
		}
	}
	return nil
}

// externalAddress returns the address of a pod for clients outside Kubernetes, or "" if it has none.
func (s *scope) externalAddress(ordinal int) string {
	return objects.ExternalAddress(s.kvc, ordinal, s.external.services[ordinal], s.pods[ordinal])
}

// externalHosts returns the host of every external address.
func (s *scope) externalHosts() (hosts []string) {
	for ordinal := range s.external.services {
		if host, _, err := net.SplitHostPort(s.externalAddress(ordinal)); err == nil {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// applyExternalServices maintains one Service per pod. A departing pod keeps its Service until the pod is gone, because clients are
// redirected to it until then. A stopped cluster keeps them all, and with them its addresses.
func (r *Reconciler) applyExternalServices(ctx context.Context, s *scope) error {
	desired, count := s.kvc.Spec.ExternalAccess, 0
	if desired != nil {
		count = max(s.wanted(), s.replicas)
	}
	var failures []error
	for ordinal, live := range s.external.services {
		unused := ordinal >= count && (desired == nil || s.pods[ordinal] == nil)
		otherClass := desired != nil && desired.LoadBalancerClass != nil && live.Spec.Type == corev1.ServiceTypeLoadBalancer &&
			!ptr.Equal(live.Spec.LoadBalancerClass, desired.LoadBalancerClass) // the field is immutable
		if live.DeletionTimestamp != nil || !unused && !otherClass {
			continue
		}
		failures = append(failures, kubeutil.Delete(ctx, r, "Service", live))
		r.applier.forget(live.UID)
	}
	for ordinal := range count {
		changed, err := r.applier.apply(ctx, s.kvc, orNil(s.external.services[ordinal]), objects.ExternalService(s.kvc, ordinal))
		if err != nil && !r.reportWriteError(s, err) {
			failures = append(failures, err)
		}
		if ordinal < s.wanted() && (changed || err != nil || s.externalAddress(ordinal) == "") {
			s.external.pending = append(s.external.pending, objects.ExternalServiceName(s.kvc.Name, ordinal))
		}
	}
	return errors.Join(failures...)
}
