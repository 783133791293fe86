package controller

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/certificate"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// checkCertificate decides the TLS settings of the pods. It adopts spec.tls as soon as its Secret is usable. Until
// then, existing pods keep their settings, because a replaced pod could not start. Pods of a new cluster wait for the
// Secret like any pod with a missing volume.
//
// The operator may not list Secrets, so it reads this one by name, uncached, and gets no event when it is created.
// Recording a finding causes a requeue instead.
func (r *Reconciler) checkCertificate(ctx context.Context, s *scope) error {
	s.tls = s.kvc.Spec.TLS
	if s.tls == nil {
		return nil
	}
	secret := &corev1.Secret{}
	err := r.Reader.Get(ctx, client.ObjectKey{Namespace: s.kvc.Namespace, Name: s.tls.SecretName}, secret)
	switch {
	case apierrors.IsNotFound(err):
		s.noCertificate = fmt.Sprintf("Secret %s not found: create it with kubectl create secret tls %s --cert=tls.crt --key=tls.key", s.tls.SecretName, s.tls.SecretName)
	case apierrors.IsForbidden(err):
		s.noCertificate = fmt.Sprintf("the operator is not allowed to read Secret %s: update its RBAC role: %v", s.tls.SecretName, err)
	case err != nil:
		return fmt.Errorf("read Secret %s: %w", s.tls.SecretName, err)
	default:
		s.noCertificate = validateTLSSecret(secret, s.tls.ClientAuth)
	}
	if s.noCertificate == "" {
		return nil
	}
	s.refuse(reasonCertificateUnusable, s.noCertificate)
	if s.statefulSet != nil {
		s.tls = objects.TLSOf(s.statefulSet)
	}
	return nil
}

// validateTLSSecret returns why nodes cannot serve TLS with the Secret, or "" if they can.
func validateTLSSecret(secret *corev1.Secret, auth v1alpha1.ClientAuth) string {
	needed := []string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey}
	pem := certificate.PEM{Cert: secret.Data[corev1.TLSCertKey], Key: secret.Data[corev1.TLSPrivateKeyKey]}
	if auth == v1alpha1.ClientAuthRequire {
		needed = append(needed, objects.ClientCAKey)
		pem.ClientCA = secret.Data[objects.ClientCAKey]
	}
	for _, key := range needed {
		if len(secret.Data[key]) == 0 {
			return fmt.Sprintf("Secret %s has no %s: spec.tls requires %s", secret.Name, key, strings.Join(needed, ", "))
		}
	}
	if _, err := pem.Config(); err != nil {
		return fmt.Sprintf("Secret %s cannot be used: %v", secret.Name, err)
	}
	return ""
}
