package controller

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/pki"
)

// How long certificates live, and how long before their end they are made anew. The operator
// may be away for as long as a node's certificate has left.
const (
	nodeLife, nodeRenewal         = 365 * day, 120 * day
	operatorLife, operatorRenewal = day, day / 2
	authorityRenewal              = 2 * 365 * day
	expiryWarning                 = 30 * day

	day = 24 * time.Hour
)

// sealed is a Secret's certificate, its key and the authorities that its owner trusts.
type sealed map[string][]byte

func (s sealed) identity() (*pki.Identity, error) {
	return pki.ReadIdentity(s[corev1.TLSCertKey], s[corev1.TLSPrivateKeyKey], s[objects.ClientCAKey])
}

// trusts tells whether who has these authorities takes the other certificate for a node's.
func (s sealed) trusts(other sealed, name pki.Name) bool {
	mixed := maps.Clone(other)
	mixed[objects.ClientCAKey] = s[objects.ClientCAKey]
	i, err := mixed.identity()
	if err != nil {
		return false
	}
	err = i.Check(name, pki.RoleNode, time.Now())
	return err == nil || errors.As(err, new(*pki.OutOfTime))
}

// signer makes the certificates of one KVCluster.
type signer struct {
	authority *pki.Authority
	cert      []byte // of the authority, in PEM
	print     string // its fingerprint, as nodes tell it
	name      pki.Name
	now       time.Time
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
	return &signer{authority: a, cert: cert, print: fingerprint(cert), name: name, now: now}, nil
}

// fingerprint is that of the first certificate.
func fingerprint(certPEM []byte) string {
	block, _ := pem.Decode(certPEM)
	if block == nil {
		return ""
	}
	sum := sha256.Sum256(block.Bytes)
	return hex.EncodeToString(sum[:])
}

// issue makes a certificate for who trusts those in the bundle.
func (s *signer) issue(role pki.Role, life time.Duration, bundle []byte) (sealed, error) {
	cert, key, err := s.authority.Issue(role, s.name, life, s.now)
	return sealed{corev1.TLSCertKey: cert, corev1.TLSPrivateKeyKey: key, objects.ClientCAKey: bundle}, err
}

// made reads a certificate, and tells whether it is this authority's for that role. It may
// have ended.
func (s *signer) made(has sealed, role pki.Role) (i *pki.Identity, ours bool) {
	only := maps.Clone(has)
	if only == nil {
		return nil, false
	}
	only[objects.ClientCAKey] = s.cert
	i, err := only.identity()
	if err != nil {
		return nil, false
	}
	err = i.Check(s.name, role, s.now)
	return i, err == nil || errors.As(err, new(*pki.OutOfTime))
}

// worn tells whether a certificate should be made anew for its age. One that ends with its
// authority is not made anew for a few hours more.
func (s *signer) worn(i *pki.Identity, life, renewal time.Duration) bool {
	next := s.now.Add(life)
	if next.After(s.authority.Expires()) {
		next = s.authority.Expires()
	}
	return i.Expires().Sub(s.now) <= renewal && next.Sub(i.Expires()) > day/4
}

// forNodes returns what the nodes should have, given what they have and what they say. A new
// authority takes its place in three steps, each when all nodes have made the one before:
//
//	trust it as well -> certificates by it -> forget the old one
//
// The files reach the nodes by the kubelet, without a restart.
func (s *signer) forNodes(has sealed, all shown) (sealed, error) {
	i, ours := s.made(has, pki.RoleNode)
	if i == nil {
		return s.issue(pki.RoleNode, nodeLife, s.cert)
	}
	bundle := has[objects.ClientCAKey]
	with := func(bundle []byte) sealed {
		next := maps.Clone(has)
		next[objects.ClientCAKey] = bundle
		return next
	}
	switch {
	case !bytes.Contains(bundle, s.cert):
		return with(append(bytes.Clone(s.cert), bundle...)), nil
	case !ours && s.now.Before(i.Expires()) && !all.trust(s.print):
		return has, nil
	case !ours || s.worn(i, nodeLife, nodeRenewal):
		return s.issue(pki.RoleNode, nodeLife, bundle)
	case !bytes.Equal(bundle, s.cert) && all.show(i):
		return with(s.cert), nil
	}
	return has, nil
}

// forLooking returns what somebody should have who comes to the nodes and is none, as the
// operator and viewers do.
func (s *signer) forLooking(has sealed, role pki.Role, life, renewal time.Duration, bundle []byte, all shown) (sealed, error) {
	i, ours := s.made(has, role)
	if i == nil || ours && s.worn(i, life, renewal) || !ours && (all.trust(s.print) || !s.now.Before(i.Expires())) {
		return s.issue(role, life, bundle)
	}
	if !bytes.Equal(has[objects.ClientCAKey], bundle) {
		has = maps.Clone(has)
		has[objects.ClientCAKey] = bundle
	}
	return has, nil
}

// shown is what the nodes say of their certificates.
type shown struct {
	pods  int // as many should say something
	nodes []cluster.PeerTLSStatus
}

// trust tells whether all nodes trust an authority.
func (s shown) trust(print string) bool {
	return len(s.nodes) >= s.pods && !slices.ContainsFunc(s.nodes, func(n cluster.PeerTLSStatus) bool { return !slices.Contains(n.Authorities, print) })
}

// show tells whether all nodes use a certificate.
func (s shown) show(i *pki.Identity) bool {
	ends := cluster.MillisOf(i.Expires())
	return len(s.nodes) >= s.pods && !slices.ContainsFunc(s.nodes, func(n cluster.PeerTLSStatus) bool { return n.Expires != ends })
}

// readSealed reads a Secret that the operator did not make. What nobody would take is a
// refusal.
func readSealed(secret string, has sealed, name pki.Name, role pki.Role, now time.Time) (*pki.Identity, error) {
	for _, key := range []string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey, objects.ClientCAKey} {
		if len(has[key]) == 0 {
			return nil, refusal{reasonCertificateUnusable, fmt.Sprintf("Secret %s has no %s: spec.peerTLS requires tls.crt, tls.key and ca.crt", secret, key)}
		}
	}
	i, err := has.identity()
	if err == nil {
		err = i.Check(name, role, now)
	}
	if err != nil {
		return nil, refusal{reasonCertificateUnusable, fmt.Sprintf("Secret %s cannot be used: %v", secret, err)}
	}
	return i, nil
}
