package controller

import (
	"context"
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ringkv/ringkv/internal/controller/objects"
)

// finalizer lets the operator clean up before an object is deleted.
const finalizer = "ringkv.dev/cleanup"

func (r *Reconciler) addFinalizer(ctx context.Context, s *scope) error {
	if controllerutil.ContainsFinalizer(s.kvc, finalizer) && s.kvc.Annotations[annotationLastBackup] == "" {
		return nil
	}
	before := s.kvc.DeepCopy()
	delete(s.kvc.Annotations, annotationLastBackup) // copied from a KVCluster that was being deleted
	controllerutil.AddFinalizer(s.kvc, finalizer)
	if err := r.Patch(ctx, s.kvc, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		s.skipStatus = true
		return fmt.Errorf("add the finalizer: %w", err)
	}
	return nil
}

// setFinalizer adds the finalizer to o if wanted is true, and removes it otherwise.
func (r *Reconciler) setFinalizer(ctx context.Context, o client.Object, wanted bool) error {
	if controllerutil.ContainsFinalizer(o, finalizer) == wanted {
		return nil
	}
	before := o.DeepCopyObject().(client.Object)
	if wanted {
		controllerutil.AddFinalizer(o, finalizer)
	} else {
		controllerutil.RemoveFinalizer(o, finalizer)
	}
	if err := r.Patch(ctx, o, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("update the finalizer: %w", err))
	}
	return nil
}

// observe reads the live objects from the cache.
func (r *Reconciler) observe(ctx context.Context, s *scope) error {
	name := s.kvc.Name
	var err error
	if s.statefulSet, err = find(ctx, r, &appsv1.StatefulSet{}, s.kvc.Namespace, objects.StatefulSetName(name)); err != nil {
		return err
	}
	if s.headless, err = find(ctx, r, &corev1.Service{}, s.kvc.Namespace, objects.HeadlessName(name)); err != nil {
		return err
	}
	if s.service, err = find(ctx, r, &corev1.Service{}, s.kvc.Namespace, objects.ServiceName(name)); err != nil {
		return err
	}
	if s.account, err = find(ctx, r, &corev1.ServiceAccount{}, s.kvc.Namespace, objects.ServiceAccountName(name)); err != nil {
		return err
	}
	if s.budget, err = find(ctx, r, &policyv1.PodDisruptionBudget{}, s.kvc.Namespace, objects.DisruptionBudgetName(name)); err != nil {
		return err
	}
	if s.policy, err = find(ctx, r, &networkingv1.NetworkPolicy{}, s.kvc.Namespace, objects.NetworkPolicyName(name)); err != nil {
		return err
	}
	if s.kvc.Spec.Stopped { // see stop.go
		if s.statefulSet, err = find(ctx, r.Reader, &appsv1.StatefulSet{}, s.kvc.Namespace, objects.StatefulSetName(name)); err != nil {
			return err
		}
	}
	return r.observePods(ctx, r, s)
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
		if ref := metav1.GetControllerOf(&pod); ref != nil && ref.Kind == "StatefulSet" && ref.Name == objects.StatefulSetName(s.kvc.Name) {
			owned = append(owned, pod)
		}
	}
	s.pods = podsByOrdinal(s.kvc.Name, owned)
	var claims corev1.PersistentVolumeClaimList
	if err := reader.List(ctx, &claims, client.InNamespace(s.kvc.Namespace), mine); err != nil {
		return fmt.Errorf("list volume claims: %w", err)
	}
	s.claims = claimsByOrdinal(s.kvc.Name, claims.Items)
	s.maintenance.losingVolume = nil
	for n, claim := range s.claims {
		if pod := s.pods[n]; pod != nil && claim.DeletionTimestamp != nil {
			s.maintenance.losingVolume = append(s.maintenance.losingVolume, pod.Name)
		}
	}
	return nil
}

// find reads an object. It returns nil if the object does not exist.
func find[T client.Object](ctx context.Context, r client.Reader, into T, namespace, name string) (T, error) {
	var none T
	err := r.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, into)
	if apierrors.IsNotFound(err) {
		return none, nil
	}
	if err != nil {
		kind := strings.TrimPrefix(fmt.Sprintf("%T", into), "*v1.")
		return none, fmt.Errorf("read %s %s: %w", kind, name, err)
	}
	return into, nil
}
