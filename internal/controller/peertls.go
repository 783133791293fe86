package controller

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/pki"
)

// Peer TLS is enabled and disabled on a running cluster in steps. Each step starts once all nodes report that they have
// completed the previous one, so any node can restart at any time:
//
//	wanted  pods                        map            next step
//	yes     no certificate              -              replace the pods one at a time
//	yes     certificate, accept both    not required   the coordinator requires TLS
//	yes     certificate                 required       new pods start TLS-only; plaintext is unused
//	no      start TLS-only              not required   replace them with pods that accept both
//	no      certificate, accept both    not required   replace them with pods without a certificate
//
// A new cluster starts at the third row.

// wantsPeerTLS reports whether traffic between the nodes should use TLS.
func (r *Reconciler) wantsPeerTLS(s *scope) bool {
	if wish := s.kvc.Spec.PeerTLS; wish != nil {
		return wish.Mode != v1alpha1.PeerTLSDisabled
	}
	return s.kvc.Spec.Access != nil || r.defaultPeerTLS(s) == v1alpha1.PeerTLSRequired
}

// defaultPeerTLS returns the mode to use when the spec sets none. It is chosen when the operator first sees a cluster
// and is then kept in the status, so that an operator upgrade never restarts pods.
func (r *Reconciler) defaultPeerTLS(s *scope) v1alpha1.PeerTLSMode {
	switch {
	case s.kvc.Spec.Access != nil && s.kvc.Spec.PeerTLS == nil && s.before.PeerTLS.Mode == v1alpha1.PeerTLSRequired:
		return v1alpha1.PeerTLSRequired // removing spec.access later must not restart pods
	case s.before.PeerTLS.Default != "":
		return s.before.PeerTLS.Default
	case s.liveGuard() != nil, s.statefulSet == nil && s.before.ClusterID == "" && r.ManageSecrets:
		return v1alpha1.PeerTLSRequired
	}
	return v1alpha1.PeerTLSDisabled
}

// liveSecurity returns the security settings of the live StatefulSet, or nil if there are none.
func (s *scope) liveGuard() *objects.Guard {
	if s.statefulSet == nil {
		return nil
	}
	return objects.GuardOf(s.statefulSet)
}

// reconcilePeerTLS ensures that the nodes and the operator have certificates. If the operator has none, it does not
// fall back to plaintext for nodes that had TLS.
func (r *Reconciler) provePeers(ctx context.Context, s *scope) error {
	one := r.planes.of(s.kvc)
	s.heard, s.peerTLS = one.heard.all(), r.wantsPeerTLS(s)
	next := Peers{
		Name:  pki.Name{Cluster: s.kvc.Name, Namespace: s.kvc.Namespace},
		Plain: !s.peerTLS || s.before.PeerTLS.Mode != v1alpha1.PeerTLSRequired,
	}
	last := one.peers.Load()
	if last != nil {
		next.Identity = last.Identity
	}
	if s.peerTLS || s.liveGuard() != nil {
		identity, err := r.certify(ctx, s, one)
		switch {
		case err == nil:
			next.Identity = identity
		case !s.refuseCredentials(err):
			ctrl.LoggerFrom(ctx).Error(err, "cannot check the node certificates")
			fallthrough
		default:
			s.noPeerCertificate = "the node certificate cannot be used right now"
		}
	}
	if last == nil || *last != next {
		one.peers.Store(&next)
	}
	return nil
}

// reportCredentialError records err as a finding if the user can fix it, and reports whether it did.
func (s *scope) refuseCredentials(err error) bool {
	var refused refusal
	var foreign *errNotOurs
	switch {
	case errors.As(err, &refused):
		s.refuse(refused.reason, refused.message)
	case errors.As(err, &foreign):
		s.refuse(reasonNotOurs, foreign.Error())
	default:
		return false
	}
	return true
}

// reconcilePeerCerts maintains the certificate Secrets and returns the operator's identity. It sets s.peerSecret to the
// name of the nodes' Secret.
func (r *Reconciler) certify(ctx context.Context, s *scope, one *plane) (*pki.Identity, error) {
	wish := s.kvc.Spec.PeerTLS
	if wish == nil {
		wish = &v1alpha1.PeerTLSSpec{}
	}
	name := pki.Name{Cluster: s.kvc.Name, Namespace: s.kvc.Namespace}
	if wish.SecretName != "" {
		s.peerSecret = wish.SecretName
		nodes, _, err := r.readIdentity(ctx, s, wish.SecretName, name, pki.RoleNode)
		if err != nil {
			return nil, err
		}
		s.certificateEnds(nodes, wish.SecretName)
		if err := r.bridge(ctx, s, name, s.shown()); err != nil {
			return nil, err
		}
		operator, has, err := r.readIdentity(ctx, s, wish.OperatorSecretName, name, pki.RoleOperator)
		if err != nil {
			return nil, err
		}
		return one.identity(operator, has), nil
	}
	s.peerSecret = objects.PeerSecretName(s.kvc.Name)
	if live := s.liveGuard(); !s.peerTLS && live.PeerSecret != s.peerSecret {
		// TLS is being disabled, and spec.peerTLS no longer names the certificates in use.
		if last := one.peers.Load(); last != nil && last.Identity != nil {
			return last.Identity, nil
		}
		return nil, refusal{reasonCertificateUnusable, "the operator's certificate is no longer available: restore the previous spec.peerTLS, and remove it again after the operator has reconciled it"}
	}
	sign, err := r.signer(ctx, s, wish.IssuerSecretName, name)
	if err != nil {
		return nil, err
	}
	said := s.shown()
	bundle, err := r.keepNodeCertificate(ctx, s, sign, said)
	if err != nil {
		return nil, err
	}
	if err := r.keepViewer(ctx, s, sign, said, bundle); err != nil && !s.refuseCredentials(err) {
		return nil, err
	}
	has, err := sign.forLooking(one.shows, pki.RoleOperator, operatorLife, operatorRenewal, bundle, said)
	if err != nil {
		return nil, err
	}
	operator, err := has.identity()
	if err != nil {
		return nil, err
	}
	return one.identity(operator, has), nil
}

// identity returns the previous Identity if the certificate data is unchanged, so that connections are kept. Otherwise
// it returns next.
func (one *plane) identity(next *pki.Identity, has sealed) *pki.Identity {
	if last := one.peers.Load(); last != nil && last.Identity != nil && maps.EqualFunc(one.shows, has, bytes.Equal) {
		return last.Identity
	}
	one.shows = has
	return next
}

// readIdentity reads a user-provided certificate.
func (r *Reconciler) readIdentity(ctx context.Context, s *scope, secret string, name pki.Name, role pki.Role) (*pki.Identity, sealed, error) {
	found, err := r.secrets.get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: secret})
	if err != nil {
		return nil, nil, err
	}
	if found == nil {
		return nil, nil, refusal{reasonCertificateUnusable, fmt.Sprintf("Secret %s not found: create it with a certificate for %s, or omit spec.peerTLS.secretName", secret, name.DNS(role))}
	}
	i, err := readSealed(secret, found.Data, name, role, r.Clock())
	return i, sealed(found.Data), err
}

// signer returns the cluster's CA: the one in the Secret named issuer or, if issuer is empty, one that the operator
// manages.
func (r *Reconciler) signer(ctx context.Context, s *scope, issuer string, name pki.Name) (*signer, error) {
	now := r.Clock()
	if issuer != "" {
		found, err := r.secrets.get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: issuer})
		if err != nil {
			return nil, err
		}
		if found == nil {
			return nil, refusal{reasonCertificateUnusable, fmt.Sprintf("CA Secret %s not found: create it, or omit spec.peerTLS.issuerSecretName", issuer)}
		}
		return readSigner(found, name, now)
	}
	fresh := func() (*corev1.Secret, error) {
		authority, err := pki.NewAuthority("ringkv "+name.String(), now)
		if err != nil {
			return nil, err
		}
		cert, key, err := authority.PEM()
		return objects.Secret(s.kvc, corev1.SecretTypeTLS, map[string][]byte{corev1.TLSCertKey: cert, corev1.TLSPrivateKeyKey: key}), err
	}
	secret, _, err := r.secrets.ensure(ctx, s.kvc, objects.AuthorityName(s.kvc.Name), fresh)
	if err != nil {
		return nil, namedInstead(err, reasonCertificateUnusable, "spec.peerTLS.secretName and operatorSecretName")
	}
	sign, err := readSigner(secret, name, now)
	if err != nil || sign.authority.Expires().Sub(now) > authorityRenewal {
		return sign, err
	}
	next, err := fresh()
	if err != nil {
		return nil, err
	}
	if secret, err = r.secrets.change(ctx, s.kvc, secret, next.Data); err != nil {
		return nil, err
	}
	return readSigner(secret, name, now)
}

func readSigner(secret *corev1.Secret, name pki.Name, now time.Time) (*signer, error) {
	sign, err := newSigner(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey], name, now)
	if err != nil {
		return nil, refusal{reasonCertificateUnusable, fmt.Sprintf("Secret %s cannot be used: %v", secret.Name, err)}
	}
	if !now.Before(sign.authority.Expires()) {
		return nil, refusal{reasonCertificateUnusable, fmt.Sprintf("the CA in Secret %s expired at %s: renew it", secret.Name, sign.authority.Expires().UTC().Format(time.RFC3339))}
	}
	return sign, nil
}

// suggestOwnSecret turns errNoSecret into a finding that tells the user to provide the Secret.
func namedInstead(err error, reason, fields string) error {
	if errors.Is(err, errNoSecret) {
		return refusal{reason, fmt.Sprintf("%v: create the Secret yourself and reference it in %s", err, fields)}
	}
	return err
}

// ensureNodeCert creates or renews the nodes' Secret and returns the CA bundle that they trust.
func (r *Reconciler) keepNodeCertificate(ctx context.Context, s *scope, sign *signer, said shown) ([]byte, error) {
	secret, _, err := r.secrets.ensure(ctx, s.kvc, s.peerSecret, func() (*corev1.Secret, error) {
		has, err := sign.forNodes(nil, said)
		return objects.Secret(s.kvc, corev1.SecretTypeTLS, has), err
	})
	if err != nil {
		return nil, namedInstead(err, reasonCertificateUnusable, "spec.peerTLS.secretName and operatorSecretName")
	}
	has, err := sign.forNodes(secret.Data, said)
	if err != nil {
		return nil, err
	}
	if !maps.EqualFunc(secret.Data, has, bytes.Equal) {
		if secret, err = r.secrets.change(ctx, s.kvc, secret, has); err != nil {
			return nil, err
		}
		r.event(s, corev1.EventTypeNormal, "CertificateRenewed", "Certify", "the nodes are reloading certificates or CAs from Secret %s, without a restart", secret.Name)
	}
	nodes, err := sealed(secret.Data).identity()
	if err != nil {
		return nil, err
	}
	s.certificateEnds(nodes, secret.Name)
	return secret.Data[objects.ClientCAKey], r.bridge(ctx, s, sign.name, said)
}

// ensureMutualTrust makes pods with the old and the new peer Secret trust each other during the rollout.
func (r *Reconciler) bridge(ctx context.Context, s *scope, name pki.Name, said shown) error {
	live := s.liveGuard()
	if !s.peerTLS || live == nil || live.PeerSecret == s.peerSecret || len(s.pods) == 0 {
		return nil
	}
	before, err := r.secrets.get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: live.PeerSecret})
	if before == nil || err != nil {
		return err
	}
	next, err := r.secrets.get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: s.peerSecret})
	if next == nil || err != nil {
		return err
	}
	for _, side := range [][2]*corev1.Secret{{before, next}, {next, before}} {
		truster, other := side[0], side[1]
		if sealed(truster.Data).trusts(other.Data, name) {
			continue
		}
		if truster.Labels[objects.LabelManagedBy] != objects.Manager {
			return refusal{reasonCertificateUnusable, fmt.Sprintf("ca.crt in Secret %s lacks the CA that signed the certificate in Secret %s: add that CA and keep it until all pods are replaced", truster.Name, other.Name)}
		}
		data := maps.Clone(truster.Data)
		data[objects.ClientCAKey] = slices.Concat(data[objects.ClientCAKey], []byte("\n"), other.Data[objects.ClientCAKey])
		if _, err := r.secrets.change(ctx, s.kvc, truster, data); err != nil {
			return err
		}
	}
	authorities, err := sealed(next.Data).identity()
	if err != nil {
		return err
	}
	for _, print := range authorities.Authorities() {
		if !said.trust(print) {
			return refusal{reasonCertificateUnusable, fmt.Sprintf("the nodes have not loaded all CAs from Secret %s yet: Kubernetes updates mounted files within two minutes", next.Name)}
		}
	}
	return nil
}

// ensureViewerCert creates or renews the Secret that kubectl kv uses.
func (r *Reconciler) keepViewer(ctx context.Context, s *scope, sign *signer, said shown, bundle []byte) error {
	next := func(has sealed) (sealed, error) {
		return sign.forLooking(has, pki.RoleViewer, nodeLife, nodeRenewal, bundle, said)
	}
	secret, _, err := r.secrets.ensure(ctx, s.kvc, objects.ViewerSecretName(s.kvc.Name), func() (*corev1.Secret, error) {
		has, err := next(nil)
		return objects.Secret(s.kvc, corev1.SecretTypeTLS, has), err
	})
	if err != nil {
		return err
	}
	has, err := next(secret.Data)
	if err == nil && !maps.EqualFunc(secret.Data, has, bytes.Equal) {
		_, err = r.secrets.change(ctx, s.kvc, secret, has)
	}
	return err
}

// recordCertExpiry records when the node certificate expires, and adds a warning if that is soon.
func (s *scope) certificateEnds(nodes *pki.Identity, secret string) {
	ends := metav1.NewTime(nodes.Expires())
	s.peerExpires = &ends
	if nodes.Expires().Sub(s.restart.now) < expiryWarning {
		s.warnings = append(s.warnings, refusal{reasonCertificateExpires, fmt.Sprintf(
			"the node certificate in Secret %s expires at %s: renew it or its CA. After that, nodes cannot open new connections to each other", secret, ends.UTC().Format(time.RFC3339))})
	}
}

// tlsReports returns the TLS state last reported by the node of each pod.
func (s *scope) shown() shown {
	out := shown{pods: len(s.pods)}
	for _, pod := range s.pods {
		if n, ok := s.heard[pod.Name]; ok {
			out.nodes = append(out.nodes, n.PeerTLS)
		}
	}
	return out
}
