// Package secrets reads and writes the Secrets of KVClusters and KVUsers.
package secrets

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
)

// CacheTTL is how long a Secret is cached. The operator may not watch Secrets, so it is not notified of changes.
const CacheTTL = 30 * time.Second

// PollInterval is how often user-editable Secrets are reread: just after their cache entry expires.
const PollInterval = CacheTTL + time.Second

// Store reads Secrets by name, creates missing ones, and updates those it created or has completed. It has no permission to list,
// watch or delete Secrets.
type Store struct {
	client client.Client
	reader client.Reader // uncached
	clock  func() time.Time
	// mayWrite is the value of --manage-secrets.
	mayWrite bool
	limiter  *rate.Limiter // limits reads

	mu    sync.Mutex
	cache map[types.NamespacedName]cachedSecret
}

type cachedSecret struct {
	secret *corev1.Secret
	readAt time.Time
}

// NewStore returns a Store. reader must bypass the cache. mayWrite is the value of --manage-secrets.
func NewStore(c client.Client, reader client.Reader, mayWrite bool, clock func() time.Time) *Store {
	return &Store{
		client: c, reader: reader, clock: clock, mayWrite: mayWrite,
		limiter: rate.NewLimiter(10, 50), cache: map[types.NamespacedName]cachedSecret{},
	}
}

// Get returns a Secret, or nil if it does not exist. The caller must not modify it.
func (s *Store) Get(ctx context.Context, key types.NamespacedName) (*corev1.Secret, error) {
	now := s.clock()
	s.mu.Lock()
	maps.DeleteFunc(s.cache, func(_ types.NamespacedName, c cachedSecret) bool { return now.Sub(c.readAt) >= CacheTTL })
	found, ok := s.cache[key]
	s.mu.Unlock()
	if ok {
		return found.secret, nil
	}
	if err := s.limiter.Wait(ctx); err != nil {
		return nil, fmt.Errorf("read Secret %s: %w", key.Name, err)
	}
	secret := &corev1.Secret{}
	err := s.reader.Get(ctx, key, secret)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case apierrors.IsForbidden(err):
		return nil, health.Problemf(health.CredentialsUnusable, "the operator is not allowed to read Secret %s: update its RBAC role",
			key.Name)
	case err != nil:
		return nil, fmt.Errorf("read Secret %s: %w", key.Name, err)
	}
	s.remember(secret)
	return secret, nil
}

// Cached returns a Secret if it was read recently, else nil. It must not be changed.
func (s *Store) Cached(key types.NamespacedName) *corev1.Secret {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cache[key].secret
}

func (s *Store) remember(secret *corev1.Secret) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cache[client.ObjectKeyFromObject(secret)] = cachedSecret{secret, s.clock()}
}

// Forget drops a Secret from the cache.
func (s *Store) Forget(secret *corev1.Secret) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.cache, client.ObjectKeyFromObject(secret))
}

// ErrNoSecret is returned when a Secret must be written but the operator is not allowed to manage Secrets.
var ErrNoSecret = errors.New("the operator is not allowed to create Secrets (--manage-secrets)")

// MayCreate reports whether Ensure can create Secrets.
func (s *Store) MayCreate() bool { return s.mayWrite }

// Ensure returns the named Secret, creating it from content if it does not exist. created reports whether it did so.
func (s *Store) Ensure(ctx context.Context, owner client.Object, name string,
	content func() (*corev1.Secret, error)) (secret *corev1.Secret, created bool, err error) {
	key := types.NamespacedName{Namespace: owner.GetNamespace(), Name: name}
	if secret, err = s.Get(ctx, key); err != nil {
		return nil, false, err
	}
	if secret != nil {
		if ref := metav1.GetControllerOf(secret); ref != nil && ref.Name == owner.GetName() && ref.UID != owner.GetUID() &&
			ref.APIVersion == v1alpha1.GroupVersion.String() {
			s.Forget(secret) // Kubernetes is about to delete it
			return nil, false, &kubeutil.NotOwnedError{Kind: "Secret", Name: name, Owner: "an earlier " + ref.Kind + " " + ref.Name}
		}
		return secret, false, nil
	}
	if !s.mayWrite {
		return nil, false, ErrNoSecret
	}
	if secret, err = content(); err != nil {
		return nil, false, err
	}
	secret.Namespace, secret.Name = key.Namespace, key.Name
	err = s.client.Create(ctx, secret, client.FieldOwner(kubeutil.FieldOwner))
	switch {
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err):
		return nil, false, health.Problemf(health.CredentialsUnusable, "cannot create Secret %s: %v", name, err)
	case err != nil: // including AlreadyExists: the next pass reads it
		return nil, false, fmt.Errorf("create Secret %s: %w", name, err)
	}
	s.remember(secret)
	return secret, true, nil
}

// Update replaces the data of a Secret. It fails if the Secret does not belong to owner.
func (s *Store) Update(ctx context.Context, owner client.Object, secret *corev1.Secret, data map[string][]byte) (*corev1.Secret, error) {
	if !BelongsTo(secret, owner) || secret.Labels[objects.LabelManagedBy] != objects.Manager {
		ownerName := "another owner"
		if ref := metav1.GetControllerOf(secret); ref != nil {
			ownerName = ref.Kind + " " + ref.Name
		}
		return nil, &kubeutil.NotOwnedError{Kind: "Secret", Name: secret.Name, Owner: ownerName}
	}
	if !s.mayWrite {
		return nil, ErrNoSecret
	}
	next := secret.DeepCopy()
	next.Data = data
	if err := s.patch(ctx, secret, next); err != nil {
		return nil, err
	}
	return next, nil
}

// SetMetadata applies a user's labels and annotations to a Secret, if the operator created it.
func (s *Store) SetMetadata(ctx context.Context, secret *corev1.Secret, wanted ...v1alpha1.Metadata) error {
	next := secret.DeepCopy()
	if !s.mayWrite || secret.Labels[objects.LabelManagedBy] != objects.Manager || !objects.SetCustomMetadata(next, wanted...) {
		return nil
	}
	return s.patch(ctx, secret, next)
}

func (s *Store) patch(ctx context.Context, secret, next *corev1.Secret) error {
	patch := client.MergeFromWithOptions(secret, client.MergeFromWithOptimisticLock{})
	if err := s.client.Patch(ctx, next, patch, client.FieldOwner(kubeutil.FieldOwner)); err != nil {
		s.Forget(secret)
		return fmt.Errorf("update Secret %s: %w", secret.Name, err)
	}
	s.remember(next)
	return nil
}
