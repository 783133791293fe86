package kvcluster

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

func (r *Reconciler) addFinalizer(ctx context.Context, s *scope) error {
	if controllerutil.ContainsFinalizer(s.kvc, kubeutil.Finalizer) && s.kvc.Annotations[annotationLastBackup] == "" {
		return nil
	}
	before := s.kvc.DeepCopy()
	delete(s.kvc.Annotations, annotationLastBackup) // copied from a KVCluster that was being deleted
	controllerutil.AddFinalizer(s.kvc, kubeutil.Finalizer)
	if err := r.Patch(ctx, s.kvc, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		s.skipStatus = true
		return fmt.Errorf("add the finalizer: %w", err)
	}
	return nil
}

// observe reads the live objects from the cache.
func (r *Reconciler) observe(ctx context.Context, s *scope) error {
	err := observeDependents(ctx, r, s)
	if err != nil {
		return err
	}
	name := s.kvc.Name
	// With a replica count from before the operator's last write, the pass would undo that write. For spec.stopped, see stop.go.
	if set := s.statefulSet; s.kvc.Spec.Stopped || set != nil && set.Generation < r.applier.generation(set.UID) {
		if s.statefulSet, err = kubeutil.Find(ctx, r.Reader, &appsv1.StatefulSet{}, s.kvc.Namespace, objects.StatefulSetName(name)); err != nil {
			return err
		}
	}
	return r.observePods(ctx, r, s)
}

// observeDependents reads the objects that the applier writes.
func observeDependents(ctx context.Context, reader client.Reader, s *scope) error {
	namespace, name := s.kvc.Namespace, s.kvc.Name
	var err error
	if s.statefulSet, err = kubeutil.Find(ctx, reader, &appsv1.StatefulSet{}, namespace, objects.StatefulSetName(name)); err != nil {
		return err
	}
	if s.headless, err = kubeutil.Find(ctx, reader, &corev1.Service{}, namespace, objects.HeadlessName(name)); err != nil {
		return err
	}
	if s.service, err = kubeutil.Find(ctx, reader, &corev1.Service{}, namespace, objects.ServiceName(name)); err != nil {
		return err
	}
	if s.account, err = kubeutil.Find(ctx, reader, &corev1.ServiceAccount{}, namespace, objects.ServiceAccountName(name)); err != nil {
		return err
	}
	if s.budget, err = kubeutil.Find(ctx, reader, &policyv1.PodDisruptionBudget{}, namespace, objects.DisruptionBudgetName(name)); err != nil {
		return err
	}
	if s.policy, err = kubeutil.Find(ctx, reader, &networkingv1.NetworkPolicy{}, namespace, objects.NetworkPolicyName(name)); err != nil {
		return err
	}
	return observeExternalServices(ctx, reader, s)
}

// appliedObjects returns the objects that observeDependents found.
func (s *scope) appliedObjects() []client.Object {
	all := []client.Object{orNil(s.statefulSet), orNil(s.headless), orNil(s.service), orNil(s.account), orNil(s.budget), orNil(s.policy)}
	for _, service := range s.external.services {
		all = append(all, service)
	}
	return slices.DeleteFunc(all, func(o client.Object) bool { return o == nil })
}

// observePods reads the pods and volume claims. It ignores pods that have the cluster's labels but do not belong to its
// StatefulSet.
func (r *Reconciler) observePods(ctx context.Context, reader client.Reader, s *scope) error {
	mine := client.MatchingLabelsSelector{Selector: objects.Selector(s.kvc.Name)}
	var pods corev1.PodList
	if err := reader.List(ctx, &pods, client.InNamespace(s.kvc.Namespace), mine); err != nil {
		return fmt.Errorf("list pods: %w", err)
	}
	owned := pods.Items[:0]
	for _, pod := range pods.Items {
		ref := metav1.GetControllerOf(&pod)
		orphaned := ref == nil && pod.Labels[appsv1.ControllerRevisionHashLabelKey] != "" // while the StatefulSet is recreated
		if orphaned || ref != nil && ref.Kind == "StatefulSet" && ref.Name == objects.StatefulSetName(s.kvc.Name) {
			owned = append(owned, pod)
		}
	}
	s.pods = byOrdinal(owned, s.kvc.Name, objects.Ordinal)
	var claims corev1.PersistentVolumeClaimList
	if err := reader.List(ctx, &claims, client.InNamespace(s.kvc.Namespace), mine); err != nil {
		return fmt.Errorf("list volume claims: %w", err)
	}
	s.claims = byOrdinal(claims.Items, s.kvc.Name, objects.ClaimOrdinal)
	s.maintenance.losingVolume = nil
	for n, claim := range s.claims {
		if pod := s.pods[n]; pod != nil && claim.DeletionTimestamp != nil {
			s.maintenance.losingVolume = append(s.maintenance.losingVolume, pod.Name)
		}
	}
	return nil
}
