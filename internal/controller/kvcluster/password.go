package kvcluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// The Secret with the generated password is deleted with its KVCluster, and the operator cannot change that: where the API server
// enforces permissions on owner references, it would need the right to delete Secrets. So it keeps a copy that the cluster record
// owns, and a KVCluster that takes over retained volumes starts with that password.

// writerKey in the copy is the UID of the KVCluster that wrote it. That KVCluster never reads it back: deleting the Secret of a
// running cluster still generates a new password.
const writerKey = "clusterUID"

// errNoPasswordYet means that the volumes may turn out to hold a cluster that has a password already.
var errNoPasswordYet = errors.New("no password is generated before the nodes have responded")

// newAccessSecret returns the Secret for the default user of a cluster that has none.
func (r *Reconciler) newAccessSecret(ctx context.Context, s *scope) (*corev1.Secret, error) {
	retained, err := r.Secrets.Get(ctx, retainedPasswordKey(s))
	if err != nil {
		return nil, err
	}
	record := r.runners.getOrStart(s.kvc).store.Object()
	if retained != nil && record == nil && s.coordinatorErr != "" {
		return nil, fmt.Errorf("cannot tell whether Secret %s belongs to this cluster: %s", retained.Name, s.coordinatorErr)
	}
	password, kept := rand.Text(), map[string][]byte(nil)
	if retained != nil && record != nil && metav1.IsControlledBy(retained, record) &&
		string(retained.Data[writerKey]) != string(s.kvc.UID) && len(retained.Data[objects.PasswordKey]) > 0 {
		password, kept = string(bytes.TrimRight(retained.Data[objects.PasswordKey], "\r\n")), retained.Data
	}
	if kept == nil && !s.hasMap && s.kvc.Spec.Access == nil && s.hasPassword() && s.hasOlderVolumes() {
		return nil, errNoPasswordYet
	}
	if kept == nil && !s.mayGeneratePassword() {
		return nil, health.Problemf(health.CredentialsUnusable, "Secret %[1]s not found, so the password has not changed: "+
			"create it with a password, or set spec.access.secretName to %[1]s to generate a new one", s.accessSecret())
	}
	data, err := r.Secrets.Credentials(ctx, secrets.AsServed(s.kvc, s.servedTLS()), access.DefaultName, password)
	if err != nil {
		return nil, err
	}
	for _, k := range []string{objects.PreviousPasswordKey, objects.PasswordHashesKey} {
		if len(kept[k]) > 0 {
			data[k] = kept[k]
		}
	}
	return objects.Secret(s.kvc, corev1.SecretTypeOpaque, data), nil
}

// retainPassword updates the copy. Passwords in Secrets that the operator did not create are not copied.
func (r *Reconciler) retainPassword(ctx context.Context, s *scope, record *corev1.ConfigMap) error {
	if !r.ManageSecrets || s.accessSpec == nil {
		return nil
	}
	source, err := r.Secrets.Get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: s.accessSecret()})
	if source == nil || err != nil {
		return err
	}
	if ref := metav1.GetControllerOf(source); ref != nil && ref.Kind == "KVCluster" && ref.UID != s.kvc.UID {
		return nil // a predecessor's Secret, about to be garbage collected
	}
	key, data := retainedPasswordKey(s), map[string][]byte{writerKey: []byte(s.kvc.UID)}
	var retained *corev1.Secret
	if secrets.BelongsTo(source, s.kvc) {
		for _, k := range []string{objects.PasswordKey, objects.PreviousPasswordKey, objects.PasswordHashesKey} {
			if v := source.Data[k]; len(v) > 0 {
				data[k] = v
			}
		}
		retained, _, err = r.Secrets.Ensure(ctx, record, key.Name, func() (*corev1.Secret, error) {
			return objects.RetainedPassword(s.kvc, record, data), nil
		})
	} else {
		retained, err = r.Secrets.Get(ctx, key) // to erase a password that is no longer used
	}
	if retained == nil || err != nil {
		return err
	}
	if !metav1.IsControlledBy(retained, record) {
		r.Secrets.Forget(retained) // it belongs to a deleted record, or to a user
		s.awaitsCollector = slices.ContainsFunc(retained.OwnerReferences, s.isRecord)
		return nil
	}
	if maps.EqualFunc(retained.Data, data, bytes.Equal) {
		return nil
	}
	_, err = r.Secrets.Update(ctx, record, retained, data)
	return err
}

func retainedPasswordKey(s *scope) types.NamespacedName {
	return types.NamespacedName{Namespace: s.kvc.Namespace, Name: objects.RetainedPasswordName(s.kvc.Name)}
}
