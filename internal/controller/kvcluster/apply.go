package kvcluster

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
)

// applier writes objects with server-side apply, skipping writes that would change nothing.
//
// It detects these without knowing the API server's defaults. After an apply, metadata.managedFields lists the fields
// that the operator owns, and any other writer that changes one takes over its ownership. So no write is needed while
// both the owned fields and the desired configuration are unchanged. This state is kept in memory only: a new process
// applies every object once, which is a no-op and does not change the resource version.
type applier struct {
	client client.Client
	reader client.Reader // uncached

	mu   sync.Mutex
	seen map[types.UID]applied
}

// applied holds digests of the last applied configuration and of the fields owned after applying it.
type applied struct {
	wanted, owned [sha256.Size]byte
	generation    int64
}

func newApplier(c client.Client, reader client.Reader) *applier {
	return &applier{client: c, reader: reader, seen: map[types.UID]applied{}}
}

// apply makes the object match config and reports whether that changed it. live is the cached object, or nil. An object
// with another owner is left untouched, and an orphaned one is adopted.
func (a *applier) apply(ctx context.Context, owner *v1alpha1.KVCluster, live client.Object, config any) (bool, error) {
	raw, err := json.Marshal(config)
	if err != nil {
		return false, fmt.Errorf("encode %T: %w", config, err)
	}
	wanted := sha256.Sum256(raw)
	if live != nil && a.upToDate(live, wanted) {
		return false, nil
	}
	var u *unstructured.Unstructured
	var before string
	err = retry.RetryOnConflict(retry.DefaultRetry, func() (err error) {
		u = &unstructured.Unstructured{}
		if err := json.Unmarshal(raw, &u.Object); err != nil {
			return fmt.Errorf("decode %T: %w", config, err)
		}
		before, err = a.write(ctx, owner, u)
		return err
	})
	if err != nil {
		return false, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seen[u.GetUID()] = applied{wanted: wanted, owned: ownedFields(u.GetManagedFields()), generation: u.GetGeneration()}
	return u.GetResourceVersion() != before, nil
}

// write applies u and returns the previous resource version. It fails with a conflict if the object changed after its owner was
// checked, because the garbage collector may have orphaned it.
func (a *applier) write(ctx context.Context, owner *v1alpha1.KVCluster, u *unstructured.Unstructured) (string, error) {
	before, owned, err := a.checkOwnership(ctx, owner.UID, u)
	if err == nil && !owned {
		err = confirmNotDeleted(ctx, a.reader, owner)
	}
	if err != nil {
		return "", err
	}
	u.SetResourceVersion(before)
	send := func() error {
		return a.client.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner(kubeutil.FieldOwner), client.ForceOwnership)
	}
	err = send()
	if apierrors.IsForbidden(err) && before != "" && !owned && u.GetKind() == "ServiceAccount" {
		u.SetOwnerReferences(nil) // see adopt.go
		err = send()
	}
	if err != nil {
		return "", fmt.Errorf("apply %s %s: %w", u.GetKind(), u.GetName(), err)
	}
	return before, nil
}

func (a *applier) upToDate(live client.Object, wanted [sha256.Size]byte) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	last, ok := a.seen[live.GetUID()]
	return ok && last.wanted == wanted && last.owned == ownedFields(live.GetManagedFields())
}

// checkOwnership returns the object's resource version, or "" if it does not exist, and whether owner controls it.
// It fails if the object has another owner. It bypasses the cache, which holds only the operator's own objects.
func (a *applier) checkOwnership(
	ctx context.Context, owner types.UID, wanted *unstructured.Unstructured,
) (version string, owned bool, err error) {
	live := &metav1.PartialObjectMetadata{}
	live.SetGroupVersionKind(wanted.GroupVersionKind())
	err = a.reader.Get(ctx, client.ObjectKeyFromObject(wanted), live)
	if apierrors.IsNotFound(err) {
		return "", false, nil
	}
	if err != nil {
		return "", false, fmt.Errorf("read %s %s: %w", wanted.GetKind(), wanted.GetName(), err)
	}
	name := wanted.GetKind() + " " + wanted.GetName()
	if ref := metav1.GetControllerOf(live); ref != nil && ref.UID != owner {
		return "", false, &kubeutil.NotOwnedError{Kind: wanted.GetKind(), Name: wanted.GetName(), Owner: ref.Kind + " " + ref.Name}
	} else if ref == nil && !kubeutil.HasLabels(live, wanted.GetLabels()) {
		return "", false, &kubeutil.NotOwnedError{Kind: wanted.GetKind(), Name: wanted.GetName(), Owner: "another owner"}
	}
	if live.GetDeletionTimestamp() != nil {
		return "", false, fmt.Errorf("%s is being deleted and will be recreated afterwards", name)
	}
	return live.GetResourceVersion(), metav1.GetControllerOf(live) != nil, nil
}

// generation returns the generation of an object after its last apply, which the cache may not show yet. It returns 0 if unknown.
func (a *applier) generation(uid types.UID) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.seen[uid].generation
}

// forget drops the state kept for a deleted object.
func (a *applier) forget(uid types.UID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.seen, uid)
}

// ownedFields is a digest of the fields that the operator owns.
func ownedFields(entries []metav1.ManagedFieldsEntry) [sha256.Size]byte {
	for _, e := range entries {
		if e.Manager == kubeutil.FieldOwner && e.Operation == metav1.ManagedFieldsOperationApply && e.Subresource == "" && e.FieldsV1 != nil {
			return sha256.Sum256(e.FieldsV1.GetRawBytes())
		}
	}
	return [sha256.Size]byte{}
}
