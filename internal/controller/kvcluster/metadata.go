package kvcluster

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// applyMetadata applies the user's labels and annotations to the volume claims, and to the operator's Secrets that this pass has read.
func (r *Reconciler) applyMetadata(ctx context.Context, s *scope) error {
	var failures []error
	report := func(err error) {
		if client.IgnoreNotFound(err) != nil && !r.reportWriteError(s, err) {
			failures = append(failures, err)
		}
	}
	for _, claim := range s.claims {
		if next := claim.DeepCopy(); claim.DeletionTimestamp == nil && objects.SetCustomMetadata(next, s.kvc.Spec.Storage.ClaimMetadata) {
			if err := r.Patch(ctx, next, client.MergeFrom(claim)); err != nil {
				report(fmt.Errorf("apply storage.claimMetadata: %w", err))
				break
			}
		}
	}
	for _, name := range s.secretNames() {
		secret := r.Secrets.Cached(types.NamespacedName{Namespace: s.kvc.Namespace, Name: name})
		if secret == nil || !kubeutil.HasLabels(secret, objects.Labels(s.kvc)) {
			continue
		}
		wanted := []v1alpha1.Metadata{s.kvc.Spec.SecretMetadata}
		if access := s.accessSpec; access != nil && name == s.accessSecret() {
			wanted = append(wanted, access.SecretMetadata)
		}
		report(r.Secrets.SetMetadata(ctx, secret, wanted...))
	}
	return errors.Join(failures...)
}

// secretNames returns the names of the Secrets that the operator may have created for the cluster.
func (s *scope) secretNames() []string {
	name := s.kvc.Name
	names := []string{
		s.accessSecret(), objects.RetainedPasswordName(name),
		objects.AuthorityName(name), objects.PeerSecretName(name), objects.ViewerSecretName(name), objects.ClientAuthorityName(name),
	}
	if tls := s.kvc.Spec.TLS; tls != nil {
		names = append(names, tls.SecretName)
	}
	return names
}

// binding returns status.binding.
func (r *Reconciler) binding(s *scope) *v1alpha1.Binding {
	if s.accessSpec == nil {
		return nil
	}
	if secret := r.Secrets.Cached(types.NamespacedName{Namespace: s.kvc.Namespace, Name: s.accessSecret()}); secret != nil {
		return objects.Binding(secret)
	}
	return s.oldStatus.Binding
}
