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
	"sigs.k8s.io/controller-runtime/pkg/client"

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

// apply makes the object match config and reports whether that changed it. live is the cached object, or nil. owner is
// the UID of the KVCluster; an object with another owner is left untouched.
func (a *applier) apply(ctx context.Context, owner types.UID, live client.Object, config any) (bool, error) {
	raw, err := json.Marshal(config)
	if err != nil {
		return false, fmt.Errorf("encode %T: %w", config, err)
	}
	wanted := sha256.Sum256(raw)
	if live != nil && a.upToDate(live, wanted) {
		return false, nil
	}
	u := &unstructured.Unstructured{}
	if err := json.Unmarshal(raw, &u.Object); err != nil {
		return false, fmt.Errorf("decode %T: %w", config, err)
	}
	before, err := a.checkOwnership(ctx, owner, u)
	if err != nil {
		return false, err
	}
	err = a.client.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner(kubeutil.FieldOwner), client.ForceOwnership)
	if err != nil {
		return false, fmt.Errorf("apply %s %s: %w", u.GetKind(), u.GetName(), err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seen[u.GetUID()] = applied{wanted: wanted, owned: ownedFields(u.GetManagedFields()), generation: u.GetGeneration()}
	return u.GetResourceVersion() != before, nil
}

func (a *applier) upToDate(live client.Object, wanted [sha256.Size]byte) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	last, ok := a.seen[live.GetUID()]
	return ok && last.wanted == wanted && last.owned == ownedFields(live.GetManagedFields())
}

// checkOwnership returns the object's resource version, or "" if it does not exist, and fails if it has another owner.
// It bypasses the cache, which holds only the operator's own objects.
func (a *applier) checkOwnership(ctx context.Context, owner types.UID, wanted *unstructured.Unstructured) (string, error) {
	live := &metav1.PartialObjectMetadata{}
	live.SetGroupVersionKind(wanted.GroupVersionKind())
	err := a.reader.Get(ctx, client.ObjectKeyFromObject(wanted), live)
	if apierrors.IsNotFound(err) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read %s %s: %w", wanted.GetKind(), wanted.GetName(), err)
	}
	name := wanted.GetKind() + " " + wanted.GetName()
	if ref := metav1.GetControllerOf(live); ref != nil && ref.UID != owner {
		return "", &kubeutil.NotOwnedError{Kind: wanted.GetKind(), Name: wanted.GetName(), Owner: ref.Kind + " " + ref.Name}
	} else if ref == nil && !kubeutil.HasLabels(live, wanted.GetLabels()) {
		return "", &kubeutil.NotOwnedError{Kind: wanted.GetKind(), Name: wanted.GetName(), Owner: "another owner"}
	}
	if live.GetDeletionTimestamp() != nil {
		return "", fmt.Errorf("%s is being deleted and will be recreated afterwards", name)
	}
	return live.GetResourceVersion(), nil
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
