// Package kubeutil has the operations on Kubernetes objects that more than one reconciler needs.
package kubeutil

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ringkv/ringkv/internal/controller/objects"
)

// FieldOwner is the operator's field manager name for server-side apply.
const FieldOwner = "ringkv-operator"

// Finalizer lets the operator clean up before an object is deleted.
const Finalizer = "ringkv.dev/cleanup"

// SetFinalizer adds the finalizer to o if wanted is true, and removes it otherwise.
func SetFinalizer(ctx context.Context, c client.Writer, o client.Object, wanted bool) error {
	if controllerutil.ContainsFinalizer(o, Finalizer) == wanted {
		return nil
	}
	before := o.DeepCopyObject().(client.Object)
	if wanted {
		controllerutil.AddFinalizer(o, Finalizer)
	} else {
		controllerutil.RemoveFinalizer(o, Finalizer)
	}
	if err := c.Patch(ctx, o, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("update the finalizer: %w", err))
	}
	return nil
}

// Find reads an object. It returns nil if the object does not exist.
func Find[T client.Object](ctx context.Context, r client.Reader, into T, namespace, name string) (T, error) {
	var none T
	err := r.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, into)
	if apierrors.IsNotFound(err) {
		return none, nil
	}
	if err != nil {
		_, kind, _ := strings.Cut(fmt.Sprintf("%T", into), ".")
		return none, fmt.Errorf("read %s %s: %w", kind, name, err)
	}
	return into, nil
}

// Delete deletes this instance of an object, and not a later one with its name. An object that is already gone is not an error.
func Delete(ctx context.Context, c client.Writer, kind string, o client.Object) error {
	if err := c.Delete(ctx, o, client.Preconditions{UID: new(o.GetUID())}); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("delete %s %s: %w", kind, o.GetName(), err)
	}
	return nil
}

// PreventPruning adds any annotation of objects.NoPrune that an object lacks.
func PreventPruning(ctx context.Context, c client.Writer, o client.Object) error {
	next, annotations := o.DeepCopyObject().(client.Object), objects.NoPrune()
	maps.Copy(annotations, o.GetAnnotations())
	if len(annotations) == len(o.GetAnnotations()) || o.GetDeletionTimestamp() != nil {
		return nil
	}
	next.SetAnnotations(annotations)
	if err := c.Patch(ctx, next, client.MergeFrom(o)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("annotate %s: %w", o.GetName(), err)
	}
	return nil
}

// DescribeIfDeleted returns the kind and name of an object if it is being deleted or does not exist, and "" otherwise.
func DescribeIfDeleted(ctx context.Context, r client.Reader, version, kind, name string) (string, error) {
	o := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: version, Kind: kind}}
	err := r.Get(ctx, client.ObjectKey{Name: name}, o)
	switch {
	case apierrors.IsNotFound(err), err == nil && o.DeletionTimestamp != nil:
		return kind + " " + name, nil
	case err != nil:
		return "", fmt.Errorf("check whether %s %s is being deleted: %w", kind, name, err)
	}
	return "", nil
}

// NotOwnedError reports that an object with the required name exists but has another owner.
type NotOwnedError struct{ Kind, Name, Owner string }

func (e *NotOwnedError) Error() string {
	return fmt.Sprintf("%s %s already exists and belongs to %s: delete or rename it, or give the KVCluster another name", e.Kind, e.Name,
		e.Owner)
}

// HasLabels reports whether o has all the labels. An ownerless object that has them was left behind by a deleted
// KVCluster and may be adopted.
func HasLabels(o client.Object, labels map[string]string) bool {
	for k, v := range labels {
		if o.GetLabels()[k] != v {
			return false
		}
	}
	return true
}

// IdleRequeueInterval is how often a converged cluster is reconciled in the absence of events.
const IdleRequeueInterval = time.Minute

// Sooner returns the shorter of two requeue delays, where 0 means never.
func Sooner(a, b time.Duration) time.Duration {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}
