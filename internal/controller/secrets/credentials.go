package secrets

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"strings"
	"unicode/utf8"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
)

// minPasswordLength is the minimum length of a password in characters. Nodes store unsalted SHA-256 hashes, which
// protect only passwords that are hard to guess.
const minPasswordLength = 16

// PasswordRules converts the passwords of a Secret to ACL rules, newest last as nodes expect (see access.User.IsOutdated). A
// trailing newline, which echo adds unnoticed, is stripped and reported in trailingNewline.
func PasswordRules(secret *corev1.Secret) (rules []string, trailingNewline bool, err error) {
	for hash := range strings.FieldsSeq(string(secret.Data[objects.PasswordHashesKey])) {
		sum, err := hex.DecodeString(strings.TrimPrefix(hash, "#"))
		if err != nil || len(sum) != sha256.Size {
			return nil, false, health.Problemf(health.CredentialsUnusable,
				"%s in Secret %s must contain only SHA-256 hashes of 64 hexadecimal digits, separated by spaces",
				objects.PasswordHashesKey, secret.Name)
		}
		rules = append(rules, "#"+hex.EncodeToString(sum))
	}
	for _, key := range []string{objects.PreviousPasswordKey, objects.PasswordKey} {
		content := string(secret.Data[key])
		password := strings.TrimRight(content, "\r\n")
		trailingNewline = trailingNewline || password != content
		switch n := utf8.RuneCountInString(password); {
		case n == 0 && key == objects.PasswordKey:
			return nil, false, health.Problemf(health.CredentialsUnusable,
				"Secret %s has a missing or empty %s: it must have at least %d characters", secret.Name, key, minPasswordLength)
		case n == 0:
			continue
		case n < minPasswordLength:
			return nil, false, health.Problemf(health.CredentialsUnusable, "%s in Secret %s has %d characters: it must have at least %d",
				key, secret.Name, n, minPasswordLength)
		}
		sum := sha256.Sum256([]byte(password))
		rules = append(rules, "#"+hex.EncodeToString(sum[:]))
	}
	return rules, trailingNewline, nil
}

// KeepsInherited reports whether the user of a Secret keeps its inherited passwords in the given objects.TimelineID.
func KeepsInherited(secret *corev1.Secret, timeline string) bool {
	revoked, found := secret.Annotations[objects.AnnotationRevokeInherited]
	return !found || revoked != timeline
}

// Credentials returns the Secret data that an application needs to log in as user.
func (s *Store) Credentials(ctx context.Context, kvc *v1alpha1.KVCluster, user, password string) (map[string][]byte, error) {
	var authority []byte
	if kvc.Spec.TLS != nil {
		secret, err := s.Get(ctx, types.NamespacedName{Namespace: kvc.Namespace, Name: kvc.Spec.TLS.SecretName})
		if err != nil {
			return nil, err
		}
		if secret != nil {
			authority = secret.Data[objects.ClientCAKey]
		}
	}
	return objects.Credentials(kvc, user, password, authority), nil
}

// SyncDerived updates the other keys of a Secret, such as the URI, after a user has changed the password in it. The operator must
// have created the Secret, or found it with only passwords.
func (s *Store) SyncDerived(ctx context.Context, owner client.Object, kvc *v1alpha1.KVCluster, user string, secret *corev1.Secret) error {
	isOwn := secret.Labels[objects.LabelManagedBy] == objects.Manager && BelongsTo(secret, owner)
	if !s.mayWrite || !isOwn && !mayComplete(secret, kvc, user) {
		return nil
	}
	given := secret.Data[objects.PasswordKey]
	wanted, err := s.Credentials(ctx, kvc, user, strings.TrimRight(string(given), "\r\n"))
	if err != nil {
		return err
	}
	wanted[objects.PasswordKey] = given
	next := maps.Clone(secret.Data)
	maps.Copy(next, wanted)
	if err := s.renewClientCertificate(ctx, kvc, user, next); err != nil {
		return err
	}
	if maps.EqualFunc(next, secret.Data, bytes.Equal) {
		return nil
	}
	if !isOwn {
		return s.complete(ctx, secret, next, completedFor(kvc, user))
	}
	_, err = s.Update(ctx, owner, secret, next)
	return err
}

// AsServed returns kvc with the TLS settings that its pods serve, which differ from spec.tls during a rollout. tls may be nil.
func AsServed(kvc *v1alpha1.KVCluster, tls *v1alpha1.TLSSpec) *v1alpha1.KVCluster {
	served := kvc.DeepCopy()
	served.Spec.TLS = tls
	return served
}
