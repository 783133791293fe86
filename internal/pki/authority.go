package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"time"
)

// AuthorityLifetime is the lifetime of a CA created by NewAuthority.
const AuthorityLifetime = 10 * 365 * 24 * time.Hour

// clockSkewAllowance is how far new certificates are backdated, for machines whose clocks are behind.
const clockSkewAllowance = time.Hour

// Authority is a certificate authority (CA).
type Authority struct {
	certificate *x509.Certificate
	key         crypto.Signer
}

// NewAuthority creates a self-signed CA with a new key. The name becomes its common name.
func NewAuthority(name string, now time.Time) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate the CA key: %w", err)
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: name},
		NotBefore: now.Add(-clockSkewAllowance), NotAfter: now.Add(AuthorityLifetime),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("create the CA certificate: %w", err)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("parse the new CA certificate: %w", err)
	}
	return &Authority{certificate, key}, nil
}

// ReadAuthority parses a PEM-encoded CA certificate and key. Any certificates after the first are ignored.
func ReadAuthority(certPEM, keyPEM []byte) (*Authority, error) {
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("load the CA certificate and key: %w", err)
	}
	key, ok := pair.PrivateKey.(crypto.Signer)
	if !ok || !pair.Leaf.IsCA || pair.Leaf.KeyUsage != 0 && pair.Leaf.KeyUsage&x509.KeyUsageCertSign == 0 {
		return nil, errors.New("the certificate is not a CA and cannot sign other certificates (with cert-manager, set isCA: true)")
	}
	return &Authority{pair.Leaf, key}, nil
}

// PEM returns the PEM-encoded certificate and key. The key is needed only for signing.
func (a *Authority) PEM() (certPEM, keyPEM []byte, err error) {
	keyPEM, err = encodeKey(a.key)
	return encodeCertificate(a.certificate.Raw), keyPEM, err
}

// Expires returns the expiry time of the CA, which also bounds all certificates it issued.
func (a *Authority) Expires() time.Time { return a.certificate.NotAfter }

// Issue returns a PEM-encoded certificate and key for a role in cluster n. The certificate expires after lifetime, or
// with the CA if that is sooner.
func (a *Authority) Issue(role Role, n Name, lifetime time.Duration, now time.Time) (certPEM, keyPEM []byte, err error) {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "ringkv " + string(role)}, DNSNames: []string{n.DNS(role)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if role == RoleNode { // nodes are also servers
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	return a.sign(template, lifetime, now)
}

// Signed reports whether this CA signed a certificate.
func (a *Authority) Signed(c *x509.Certificate) bool {
	return c.CheckSignatureFrom(a.certificate) == nil
}

// sign completes a template with a new key and a validity period, and signs it.
func (a *Authority) sign(template *x509.Certificate, lifetime time.Duration, now time.Time) (certPEM, keyPEM []byte, err error) {
	if !now.Before(a.certificate.NotAfter) {
		return nil, nil, fmt.Errorf("the CA expired at %s: create a new one", a.certificate.NotAfter.UTC().Format(time.RFC3339))
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("generate a key: %w", err)
	}
	notAfter := now.Add(lifetime)
	if notAfter.After(a.certificate.NotAfter) {
		notAfter = a.certificate.NotAfter
	}
	template.NotBefore, template.NotAfter = now.Add(-clockSkewAllowance), notAfter
	template.BasicConstraintsValid, template.KeyUsage = true, x509.KeyUsageDigitalSignature
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, key.Public(), a.key)
	if err != nil {
		return nil, nil, fmt.Errorf("create a certificate: %w", err)
	}
	keyPEM, err = encodeKey(key)
	return encodeCertificate(der), keyPEM, err
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func encodeKey(key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode a key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}
