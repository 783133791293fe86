package kvcluster

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/pki"
)

// Certificate lifetimes, and how long before expiry certificates are renewed. A cluster tolerates an operator outage as
// long as the remaining lifetime of its node certificate.
const (
	nodeCertLifetime, nodeCertRenewBefore         = 365 * day, 120 * day
	operatorCertLifetime, operatorCertRenewBefore = day, day / 2
	caRenewBefore                                 = 2 * 365 * day
	expiryWarning                                 = 30 * day

	day = 24 * time.Hour
)

// certBundle is the data of a TLS Secret: a certificate, its key and the trusted CAs.
type certBundle map[string][]byte

func (b certBundle) identity() (*pki.Identity, error) {
	return pki.ReadIdentity(b[corev1.TLSCertKey], b[corev1.TLSPrivateKeyKey], b[objects.ClientCAKey])
}

// trusts reports whether the CAs of b accept the certificate of other as a node certificate, ignoring expiry.
func (b certBundle) trusts(other certBundle, name pki.Name) bool {
	mixed := maps.Clone(other)
	mixed[objects.ClientCAKey] = b[objects.ClientCAKey]
	i, err := mixed.identity()
	if err != nil {
		return false
	}
	err = i.Check(name, pki.RoleNode, time.Now())
	return err == nil || errors.As(err, new(*pki.ValidityError))
}

// signer issues the certificates of one KVCluster.
type signer struct {
	authority   *pki.Authority
	cert        []byte // CA certificate, PEM-encoded
	fingerprint string // of the CA, as nodes report it
	name        pki.Name
	now         time.Time
}

func newSigner(certPEM, keyPEM []byte, name pki.Name, now time.Time) (*signer, error) {
	a, err := pki.ReadAuthority(certPEM, keyPEM)
	if err != nil {
		return nil, err
	}
	cert, _, err := a.PEM()
	if err != nil {
		return nil, err
	}
	return &signer{authority: a, cert: cert, fingerprint: fingerprint(cert), name: name, now: now}, nil
}

// fingerprint returns the SHA-256 fingerprint of the first certificate in certPEM.
func fingerprint(certPEM []byte) string {
	block, _ := pem.Decode(certPEM)
	if block == nil {
		return ""
	}
	sum := sha256.Sum256(block.Bytes)
	return hex.EncodeToString(sum[:])
}

// issue issues a certificate and combines it with the trusted CAs in bundle.
func (s *signer) issue(role pki.Role, lifetime time.Duration, bundle []byte) (certBundle, error) {
	cert, key, err := s.authority.Issue(role, s.name, lifetime, s.now)
	return certBundle{corev1.TLSCertKey: cert, corev1.TLSPrivateKeyKey: key, objects.ClientCAKey: bundle}, err
}

// issued parses a certificate and reports whether this CA issued it for role. The certificate may have expired.
func (s *signer) issued(current certBundle, role pki.Role) (i *pki.Identity, ours bool) {
	only := maps.Clone(current)
	if only == nil {
		return nil, false
	}
	only[objects.ClientCAKey] = s.cert
	i, err := only.identity()
	if err != nil {
		return nil, false
	}
	err = i.Check(s.name, role, s.now)
	return i, err == nil || errors.As(err, new(*pki.ValidityError))
}

// needsRenewal reports whether a certificate is close enough to expiry to be renewed. If the CA's own expiry caps its
// lifetime, it is not renewed to gain only a few hours.
func (s *signer) needsRenewal(i *pki.Identity, lifetime, renewal time.Duration) bool {
	next := s.now.Add(lifetime)
	if next.After(s.authority.Expires()) {
		next = s.authority.Expires()
	}
	return i.Expires().Sub(s.now) <= renewal && next.Sub(i.Expires()) > day/4
}

// nextNodeCert returns the next content of the nodes' Secret, given its current content and the nodes' reports. A new
// CA is rolled out in three steps, each starting once all nodes have completed the previous one:
//
//	trust both CAs -> use a certificate from the new CA -> drop the old CA
//
// The kubelet updates the mounted files, so no restart is needed.
func (s *signer) nextNodeCert(current certBundle, reports tlsReports) (certBundle, error) {
	i, ours := s.issued(current, pki.RoleNode)
	if i == nil {
		return s.issue(pki.RoleNode, nodeCertLifetime, s.cert)
	}
	bundle := current[objects.ClientCAKey]
	with := func(bundle []byte) certBundle {
		next := maps.Clone(current)
		next[objects.ClientCAKey] = bundle
		return next
	}
	switch {
	case !bytes.Contains(bundle, s.cert):
		return with(append(bytes.Clone(s.cert), bundle...)), nil
	case !ours && s.now.Before(i.Expires()) && !reports.allTrust(s.fingerprint):
		return current, nil
	case !ours || s.needsRenewal(i, nodeCertLifetime, nodeCertRenewBefore):
		return s.issue(pki.RoleNode, nodeCertLifetime, bundle)
	case !bytes.Equal(bundle, s.cert) && reports.allUse(i):
		return with(s.cert), nil
	}
	return current, nil
}

// recreateNodeCert returns the content of a deleted Secret of running nodes. trusted is the CA bundle that they have, if it is known. They
// keep trusting it until all have the new certificate, because the Secret of the CA may have been deleted too.
func (s *signer) recreateNodeCert(trusted []byte) (certBundle, error) {
	if !bytes.Contains(trusted, s.cert) {
		trusted = slices.Concat(s.cert, trusted)
	}
	return s.issue(pki.RoleNode, nodeCertLifetime, trusted)
}

// nextClientCert returns the next certificate bundle for a client of the peer port that is not a node: the operator or
// a viewer.
func (s *signer) nextClientCert(
	current certBundle, role pki.Role, lifetime, renewal time.Duration, bundle []byte, reports tlsReports,
) (certBundle, error) {
	i, ours := s.issued(current, role)
	// Nodes that load a bundle without the old CA can no longer report that they trust the new one.
	isObsolete := i != nil && !ours && (reports.allTrust(s.fingerprint) || !s.now.Before(i.Expires()) || bytes.Equal(bundle, s.cert))
	if i == nil || isObsolete || (ours && s.needsRenewal(i, lifetime, renewal)) {
		return s.issue(role, lifetime, bundle)
	}
	if !bytes.Equal(current[objects.ClientCAKey], bundle) {
		current = maps.Clone(current)
		current[objects.ClientCAKey] = bundle
	}
	return current, nil
}

// tlsReports holds the TLS state reported by the nodes.
type tlsReports struct {
	pods  int // number of reports expected
	nodes []cluster.PeerTLSStatus
}

// allTrust reports whether every node trusts the CA with the given fingerprint.
func (r tlsReports) allTrust(caFingerprint string) bool {
	return len(r.nodes) >= r.pods &&
		!slices.ContainsFunc(r.nodes, func(n cluster.PeerTLSStatus) bool { return !slices.Contains(n.Authorities, caFingerprint) })
}

// allUse reports whether every node uses the given certificate.
func (r tlsReports) allUse(i *pki.Identity) bool {
	ends := cluster.MillisOf(i.Expires())
	return len(r.nodes) >= r.pods && !slices.ContainsFunc(r.nodes, func(n cluster.PeerTLSStatus) bool { return n.Expires != ends })
}

// parseUserCert parses and validates a user-provided Secret. It returns a finding if the certificate is unusable.
func parseUserCert(secret string, data certBundle, name pki.Name, role pki.Role, now time.Time) (*pki.Identity, error) {
	for _, key := range []string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey, objects.ClientCAKey} {
		if len(data[key]) == 0 {
			return nil, health.Problemf(health.CertificateUnusable, "Secret %s has no %s: spec.peerTLS requires tls.crt, tls.key and ca.crt",
				secret, key)
		}
	}
	i, err := data.identity()
	if err == nil {
		err = i.Check(name, role, now)
	}
	if err != nil {
		return nil, health.Problemf(health.CertificateUnusable, "Secret %s cannot be used: %v", secret, err)
	}
	return i, nil
}
