package controller

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// secretCacheTTL is how long a Secret is cached. The operator may not watch Secrets, so it is not notified of changes.
const secretCacheTTL = 30 * time.Second

// secretPollInterval is how often user-editable Secrets are reread: just after their cache entry expires.
const secretPollInterval = secretCacheTTL + time.Second

// secretStore reads Secrets by name, creates missing ones, and updates those it created. It has no permission to list,
// watch or delete Secrets.
type secretStore struct {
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

func newSecretStore(r *Reconciler) *secretStore {
	return &secretStore{
		client: r.Client, reader: r.Reader, clock: r.Clock, mayWrite: r.ManageSecrets,
		limiter: rate.NewLimiter(10, 50), cache: map[types.NamespacedName]cachedSecret{},
	}
}

// get returns a Secret, or nil if it does not exist. The caller must not modify it.
func (s *secretStore) get(ctx context.Context, key types.NamespacedName) (*corev1.Secret, error) {
	now := s.clock()
	s.mu.Lock()
	for k, v := range s.cache {
		if now.Sub(v.readAt) >= secretCacheTTL {
			delete(s.cache, k)
		}
	}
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
		return nil, finding{reasonCredentialsUnusable, fmt.Sprintf("the operator is not allowed to read Secret %s: update its RBAC role", key.Name)}
	case err != nil:
		return nil, fmt.Errorf("read Secret %s: %w", key.Name, err)
	}
	s.remember(secret)
	return secret, nil
}

// cached returns a Secret if it was read recently, else nil. It must not be changed.
func (s *secretStore) cached(key types.NamespacedName) *corev1.Secret {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cache[key].secret
}

func (s *secretStore) remember(secret *corev1.Secret) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cache[client.ObjectKeyFromObject(secret)] = cachedSecret{secret, s.clock()}
}

func (s *secretStore) forget(secret *corev1.Secret) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.cache, client.ObjectKeyFromObject(secret))
}

// errNoSecret is returned when a Secret must be written but the operator is not allowed to manage Secrets.
var errNoSecret = errors.New("the operator is not allowed to create Secrets (--manage-secrets)")

// ensure returns the named Secret, creating it from content if it does not exist. created reports whether it did so.
func (s *secretStore) ensure(ctx context.Context, owner client.Object, name string, content func() (*corev1.Secret, error)) (secret *corev1.Secret, created bool, err error) {
	key := types.NamespacedName{Namespace: owner.GetNamespace(), Name: name}
	if secret, err = s.get(ctx, key); err != nil {
		return nil, false, err
	}
	if secret != nil {
		if ref := metav1.GetControllerOf(secret); ref != nil && ref.Name == owner.GetName() && ref.UID != owner.GetUID() &&
			ref.APIVersion == v1alpha1.GroupVersion.String() {
			s.forget(secret) // Kubernetes is about to delete it
			return nil, false, &notOwnedError{"Secret", name, "an earlier " + ref.Kind + " " + ref.Name}
		}
		return secret, false, nil
	}
	if !s.mayWrite {
		return nil, false, errNoSecret
	}
	if secret, err = content(); err != nil {
		return nil, false, err
	}
	secret.Namespace, secret.Name = key.Namespace, key.Name
	err = s.client.Create(ctx, secret, client.FieldOwner(fieldOwner))
	switch {
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err):
		return nil, false, finding{reasonCredentialsUnusable, fmt.Sprintf("cannot create Secret %s: %v", name, err)}
	case err != nil: // including AlreadyExists: the next pass reads it
		return nil, false, fmt.Errorf("create Secret %s: %w", name, err)
	}
	s.remember(secret)
	return secret, true, nil
}

// update replaces the data of a Secret. It fails if the Secret does not belong to owner.
func (s *secretStore) update(ctx context.Context, owner client.Object, secret *corev1.Secret, data map[string][]byte) (*corev1.Secret, error) {
	if ref := metav1.GetControllerOf(secret); ref == nil || ref.UID != owner.GetUID() || secret.Labels[objects.LabelManagedBy] != objects.Manager {
		whose := "another owner"
		if ref != nil {
			whose = ref.Kind + " " + ref.Name
		}
		return nil, &notOwnedError{"Secret", secret.Name, whose}
	}
	if !s.mayWrite {
		return nil, errNoSecret
	}
	next := secret.DeepCopy()
	next.Data = data
	if err := s.client.Patch(ctx, next, client.MergeFromWithOptions(secret, client.MergeFromWithOptimisticLock{}), client.FieldOwner(fieldOwner)); err != nil {
		s.forget(secret)
		return nil, fmt.Errorf("update Secret %s: %w", secret.Name, err)
	}
	s.remember(next)
	return next, nil
}
