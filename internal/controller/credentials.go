package controller

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"strings"
	"unicode/utf8"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// minPasswordLength is the minimum length of a password in characters. Nodes store unsalted SHA-256 hashes, which
// protect only passwords that are hard to guess.
const minPasswordLength = 16

// passwordRules converts the passwords of a Secret to ACL rules, newest last as nodes expect (see access.User.IsOutdated). A
// trailing newline, which echo adds unnoticed, is stripped and reported in trailingNewline.
func passwordRules(secret *corev1.Secret) (rules []string, trailingNewline bool, err error) {
	for _, key := range []string{objects.PreviousPasswordKey, objects.PasswordKey} {
		content := string(secret.Data[key])
		password := strings.TrimRight(content, "\r\n")
		trailingNewline = trailingNewline || password != content
		switch n := utf8.RuneCountInString(password); {
		case n == 0 && key == objects.PasswordKey:
			return nil, false, finding{reasonCredentialsUnusable, fmt.Sprintf("Secret %s has a missing or empty %s: it must have at least %d characters", secret.Name, key, minPasswordLength)}
		case n == 0:
			continue
		case n < minPasswordLength:
			return nil, false, finding{reasonCredentialsUnusable, fmt.Sprintf("%s in Secret %s has %d characters: it must have at least %d", key, secret.Name, n, minPasswordLength)}
		}
		sum := sha256.Sum256([]byte(password))
		rules = append(rules, "#"+hex.EncodeToString(sum[:]))
	}
	return rules, trailingNewline, nil
}

// credentials returns the Secret data that an application needs to log in as user.
func (r *Reconciler) credentials(ctx context.Context, kvc *v1alpha1.KVCluster, user, password string) (map[string][]byte, error) {
	var authority []byte
	if kvc.Spec.TLS != nil {
		secret, err := r.secrets.get(ctx, types.NamespacedName{Namespace: kvc.Namespace, Name: kvc.Spec.TLS.SecretName})
		if err != nil {
			return nil, err
		}
		if secret != nil {
			authority = secret.Data[objects.ClientCAKey]
		}
	}
	return objects.Credentials(kvc, user, password, authority), nil
}

// syncDerivedCredentials updates the other keys of an operator-created Secret, such as the URI, after a user has
// changed the password in it.
func (r *Reconciler) syncDerivedCredentials(ctx context.Context, owner client.Object, kvc *v1alpha1.KVCluster, user string, secret *corev1.Secret) error {
	if !r.ManageSecrets || secret.Labels[objects.LabelManagedBy] != objects.Manager || !metav1.IsControlledBy(secret, owner) {
		return nil
	}
	given := secret.Data[objects.PasswordKey]
	wanted, err := r.credentials(ctx, kvc, user, strings.TrimRight(string(given), "\r\n"))
	if err != nil {
		return err
	}
	wanted[objects.PasswordKey] = given
	next := maps.Clone(secret.Data)
	maps.Copy(next, wanted)
	if maps.EqualFunc(next, secret.Data, bytes.Equal) {
		return nil
	}
	_, err = r.secrets.update(ctx, owner, secret, next)
	return err
}
