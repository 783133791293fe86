package secrets

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/pki"
)

// The lifetime of the certificates for spec.tls.generate, and how long before expiry they are renewed.
const (
	certificateLifetime    = 365 * 24 * time.Hour
	certificateRenewBefore = 120 * 24 * time.Hour
)

// clientCA issues the certificates for the client ports. It is separate from the CA of the peer port, so that no application's
// certificate is valid there. Applications must be given a new CA, so the operator never replaces it by itself.
type clientCA struct {
	*pki.Authority
	cert []byte // PEM
	now  time.Time
}

func (s *Store) readClientCA(secret *corev1.Secret) (*clientCA, error) {
	cert := secret.Data[corev1.TLSCertKey]
	authority, err := pki.ReadAuthority(cert, secret.Data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return nil, health.Problemf(health.CertificateUnusable, "Secret %s cannot be used: %v", secret.Name, err)
	}
	if !s.clock().Before(authority.Expires()) {
		return nil, health.Problemf(health.CertificateUnusable,
			"the CA in Secret %s has expired: delete the Secret, and give the new ca.crt to your applications", secret.Name)
	}
	return &clientCA{authority, cert, s.clock()}, nil
}

// renew returns cert and key if they are still good for the subject, and otherwise issues new ones.
func (ca *clientCA) renew(cert, key []byte, subject pki.Subject) (nextCert, nextKey []byte, err error) {
	if pair, err := tls.X509KeyPair(cert, key); err == nil && ca.Signed(pair.Leaf) && subject.CoveredBy(pair.Leaf) {
		if end := pair.Leaf.NotAfter; end.Sub(ca.now) > certificateRenewBefore || !end.Before(ca.Expires()) {
			return cert, key, nil
		}
	}
	return ca.IssueTo(subject, certificateLifetime, ca.now)
}

// NewAuthority returns a Secret of kvc with a new CA.
func NewAuthority(kvc *v1alpha1.KVCluster, commonName string, now time.Time) (*corev1.Secret, error) {
	authority, err := pki.NewAuthority(commonName, now)
	if err != nil {
		return nil, err
	}
	cert, key, err := authority.PEM()
	return objects.Secret(kvc, corev1.SecretTypeTLS, map[string][]byte{corev1.TLSCertKey: cert, corev1.TLSPrivateKeyKey: key}), err
}

// EnsureServerCertificate creates or renews the Secret of spec.tls, with a certificate for hosts. It returns when the CA expires.
func (s *Store) EnsureServerCertificate(ctx context.Context, kvc *v1alpha1.KVCluster, hosts []string) (caExpires time.Time, err error) {
	secret, _, err := s.Ensure(ctx, kvc, objects.ClientAuthorityName(kvc.Name), func() (*corev1.Secret, error) {
		return NewAuthority(kvc, "ringkv clients "+kvc.Name, s.clock())
	})
	if err != nil {
		return time.Time{}, err
	}
	ca, err := s.readClientCA(secret)
	if err != nil {
		return time.Time{}, err
	}
	subject := pki.Subject{Name: kvc.Name, Hosts: slices.Compact(slices.Sorted(slices.Values(hosts))), Usage: x509.ExtKeyUsageServerAuth}
	next := func(has map[string][]byte) (map[string][]byte, error) {
		cert, key, err := ca.renew(has[corev1.TLSCertKey], has[corev1.TLSPrivateKeyKey], subject)
		return map[string][]byte{corev1.TLSCertKey: cert, corev1.TLSPrivateKeyKey: key, objects.ClientCAKey: ca.cert}, err
	}
	secret, _, err = s.Ensure(ctx, kvc, kvc.Spec.TLS.SecretName, func() (*corev1.Secret, error) {
		data, err := next(nil)
		return objects.Secret(kvc, corev1.SecretTypeTLS, data), err
	})
	if err != nil {
		return time.Time{}, err
	}
	data, err := next(secret.Data)
	if err == nil && !maps.EqualFunc(secret.Data, data, bytes.Equal) {
		_, err = s.Update(ctx, kvc, secret, data)
	}
	return ca.Expires(), err
}

// renewClientCertificate adds or renews the certificate of a user in the data of its Secret, if the cluster requires one that the
// operator issues.
func (s *Store) renewClientCertificate(ctx context.Context, kvc *v1alpha1.KVCluster, user string, data map[string][]byte) error {
	if tls := kvc.Spec.TLS; tls == nil || tls.Generate == nil || tls.ClientAuth != v1alpha1.ClientAuthRequire {
		return nil
	}
	secret, err := s.Get(ctx, types.NamespacedName{Namespace: kvc.Namespace, Name: objects.ClientAuthorityName(kvc.Name)})
	if secret == nil || err != nil {
		return err // the KVCluster reconciler creates it
	}
	ca, err := s.readClientCA(secret)
	if err != nil {
		return nil // the KVCluster reports this, and the password must still be applied
	}
	cert, key := objects.ClientCertificateKey, objects.ClientPrivateKeyKey
	data[cert], data[key], err = ca.renew(data[cert], data[key], pki.Subject{Name: user, Usage: x509.ExtKeyUsageClientAuth})
	return err
}
