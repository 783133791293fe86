package kvcluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/certificate"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/health"
)

// generateCertificate issues or renews the certificate of spec.tls.generate.
func (r *Reconciler) generateCertificate(ctx context.Context, s *scope) error {
	if tls := s.kvc.Spec.TLS; tls == nil || tls.Generate == nil {
		return nil
	}
	caExpires, err := r.Secrets.EnsureServerCertificate(ctx, s.kvc, append(objects.CertificateHosts(s.kvc), s.externalHosts()...))
	if err != nil {
		if s.reportCredentialError(suggestOwnSecret(err, health.CertificateUnusable, "spec.tls.secretName, without spec.tls.generate")) {
			return nil
		}
		return err
	}
	if caExpires.Sub(r.Clock()) < expiryWarning {
		s.warnings = append(s.warnings, health.Problemf(health.CertificateExpires,
			"the CA for clients expires at %s: delete Secret %s to replace it, and give the new ca.crt to your applications",
			caExpires.UTC().Format(time.RFC3339), objects.ClientAuthorityName(s.kvc.Name)))
	}
	return r.refreshCertificateMounts(ctx, s)
}

// annotationExternalAddress on a pod is the external address that the generated certificate covers.
const annotationExternalAddress = "ringkv.dev/external-address"

// refreshCertificateMounts annotates each pod that has a new external address. A kubelet updates the mounted Secrets of a changed pod
// at once, and otherwise only after a minute or more, during which clients could not verify the address.
func (r *Reconciler) refreshCertificateMounts(ctx context.Context, s *scope) error {
	for ordinal, pod := range s.pods {
		if address := s.externalAddress(ordinal); address != "" && pod.Annotations[annotationExternalAddress] != address {
			changed := pod.DeepCopy()
			metav1.SetMetaDataAnnotation(&changed.ObjectMeta, annotationExternalAddress, address)
			if err := r.Patch(ctx, changed, client.MergeFrom(pod)); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("annotate pod %s: %w", pod.Name, err)
			}
		}
	}
	return nil
}

// desiredTLS returns spec.tls with a value for plain, or nil.
func (s *scope) desiredTLS() *v1alpha1.TLSSpec {
	tls := s.kvc.Spec.TLS.DeepCopy()
	switch {
	case tls == nil || tls.Plain != "":
	case tls.ClientAuth == v1alpha1.ClientAuthRequire:
		tls.Plain = v1alpha1.PlainRefused
	default:
		tls.Plain = cmp.Or(s.livePlainPorts(), v1alpha1.PlainRefused)
	}
	return tls
}

// livePlainPorts returns the state of the plaintext ports, on which clients may depend. It returns "" for a new cluster.
func (s *scope) livePlainPorts() v1alpha1.PlainPorts {
	if s.statefulSet != nil {
		return plainPortsOf(objects.TLSOf(s.statefulSet))
	}
	for _, n := range slices.Sorted(maps.Keys(s.pods)) {
		if pod := s.pods[n]; s.oldStatus.PlainPorts == "" && metav1.GetControllerOf(pod) == nil { // left by an orphaning deletion
			return plainPortsOf(objects.TLSOfPod(&pod.Spec))
		}
	}
	return s.oldStatus.PlainPorts
}

func plainPortsOf(tls *v1alpha1.TLSSpec) v1alpha1.PlainPorts {
	if tls == nil {
		return v1alpha1.PlainAllowed
	}
	return tls.Plain
}

// checkCertificate decides the TLS settings of the pods. It adopts spec.tls as soon as its Secret is usable. Until
// then, existing pods keep their settings, because a replaced pod could not start. Pods of a new cluster wait for the
// Secret like any pod with a missing volume.
//
// The operator may not list Secrets, so it reads this one by name, uncached, and gets no event when it is created.
// Recording a finding causes a requeue instead.
func (r *Reconciler) checkCertificate(ctx context.Context, s *scope) error {
	s.tls = s.desiredTLS()
	if s.tls == nil {
		return nil
	}
	secret := &corev1.Secret{}
	err := r.Reader.Get(ctx, client.ObjectKey{Namespace: s.kvc.Namespace, Name: s.tls.SecretName}, secret)
	switch {
	case apierrors.IsNotFound(err):
		s.noCertificate = fmt.Sprintf("Secret %s not found: create it with kubectl create secret tls %s --cert=tls.crt --key=tls.key",
			s.tls.SecretName, s.tls.SecretName)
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
	s.refuse(health.CertificateUnusable, s.noCertificate)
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

// servedTLS returns the TLS settings for the Secrets of applications, or nil for plaintext. They follow a change of spec.tls once
// every pod serves the new port.
func (s *scope) servedTLS() *v1alpha1.TLSSpec {
	desired := s.desiredTLS()
	for _, n := range slices.Sorted(maps.Keys(s.pods)) {
		tls := objects.TLSOfPod(&s.pods[n].Spec)
		if desired != nil && tls == nil || desired == nil && tls != nil && tls.Plain == v1alpha1.PlainRefused {
			return tls
		}
	}
	return desired
}

// clientTLS is what the TLS keys in the Secrets of applications depend on. It is zero until all pods serve TLS.
type clientTLS struct {
	served, generated bool
	auth              v1alpha1.ClientAuth
	ca                string
}

// announceClientTLS wakes the KVUser reconciler when clientTLS changes, which no watch would show. It must run after the node client is
// published. It never blocks, because that reconciler does not run without its CRD.
func (r *Reconciler) announceClientTLS(ctx context.Context, s *scope) error {
	var current clientTLS
	if tls := s.servedTLS(); tls != nil && len(s.pods) > 0 {
		current = clientTLS{served: true, generated: tls.Generate != nil, auth: tls.ClientAuth}
		// checkCertificate reports a Secret that cannot be read.
		if secret, _ := r.Secrets.Get(ctx, client.ObjectKey{Namespace: s.kvc.Namespace, Name: tls.SecretName}); secret != nil {
			current.ca = string(secret.Data[objects.ClientCAKey])
		}
	}
	if runner := r.runners.getOrStart(s.kvc); runner.clientTLS != current {
		select {
		case r.TLSChanged <- event.GenericEvent{Object: s.kvc.DeepCopy()}:
			runner.clientTLS = current
		default: // the next pass tries again
		}
	}
	return nil
}

// withPortsServed returns the KVCluster with the plaintext and the TLS ports for as long as any pod serves them.
func (s *scope) withPortsServed() *v1alpha1.KVCluster {
	desired := s.desiredTLS()
	for _, pod := range s.pods {
		tls := objects.TLSOfPod(&pod.Spec)
		if desired == nil && tls != nil || desired != nil && (tls == nil || tls.Plain != v1alpha1.PlainRefused) {
			both := cmp.Or(desired, tls).DeepCopy()
			both.Plain = v1alpha1.PlainAllowed
			return secrets.AsServed(s.kvc, both)
		}
	}
	return secrets.AsServed(s.kvc, desired)
}
