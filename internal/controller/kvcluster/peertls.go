package kvcluster

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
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
	switch desired := s.kvc.Spec.PeerTLS; {
	case s.hasPassword(): // the peer port would bypass it
		return true
	case desired != nil:
		return desired.Mode != v1alpha1.PeerTLSDisabled
	case s.liveSecurity() != nil, s.oldStatus.PeerTLS.Mode == v1alpha1.PeerTLSRequired:
		return true
	case !r.ManageSecrets, s.kvc.Spec.Paused, !s.kvc.DeletionTimestamp.IsZero():
		return false
	}
	return (s.statefulSet == nil && s.oldStatus.ClusterID == "") || s.supportsPeerTLS()
}

// supportsPeerTLS reports whether every image that can run the cluster is known to have peer TLS.
func (s *scope) supportsPeerTLS() bool { return s.logFormat() >= formats.Minimum }

// liveSecurity returns the security settings of the live StatefulSet, or nil if there are none.
func (s *scope) liveSecurity() *objects.Security {
	if s.statefulSet == nil {
		return nil
	}
	return objects.SecurityOf(s.statefulSet)
}

// reconcilePeerTLS ensures that the nodes and the operator have certificates. If the operator has none, it does not
// fall back to plaintext for nodes that had TLS.
func (r *Reconciler) reconcilePeerTLS(ctx context.Context, s *scope) error {
	runner := r.runners.getOrStart(s.kvc)
	s.nodeStatuses, s.peerTLS, s.mayCreateSecrets = runner.nodeStatuses.all(), r.wantsPeerTLS(s), r.ManageSecrets
	if desired := s.kvc.Spec.PeerTLS; s.peerTLS && desired != nil && desired.Mode == v1alpha1.PeerTLSDisabled {
		s.refuse(string(coordinator.ReasonInvalidSpec), "peer TLS stays on, because an open peer port would bypass the cluster's password: "+
			"remove spec.peerTLS.mode, or set spec.access.mode to Open")
	}
	next := nodeclient.Peers{
		Name:  pki.Name{Cluster: s.kvc.Name, Namespace: s.kvc.Namespace},
		Plain: !s.peerTLS || s.oldStatus.PeerTLS.Mode != v1alpha1.PeerTLSRequired,
	}
	last := runner.peers.Load()
	if last != nil {
		next.Identity = last.Identity
	}
	if s.peerTLS || s.liveSecurity() != nil {
		identity, err := r.reconcilePeerCerts(ctx, s, runner)
		switch {
		case err == nil:
			next.Identity = identity
		case !s.reportCredentialError(err):
			ctrl.LoggerFrom(ctx).Error(err, "cannot check the node certificates")
			fallthrough
		default:
			s.noPeerCertificate = "the node certificate cannot be used right now"
		}
	}
	if last == nil || *last != next {
		runner.peers.Store(&next)
	}
	return nil
}

// reportCredentialError records err as a finding if the user can fix it, and reports whether it did.
func (s *scope) reportCredentialError(err error) bool {
	var refused health.Finding
	var foreign *kubeutil.NotOwnedError
	switch {
	case errors.As(err, &refused):
		s.refuse(refused.Reason, refused.Message)
	case errors.As(err, &foreign):
		s.refuse(health.NotOurs, foreign.Error())
	default:
		return false
	}
	return true
}

// reconcilePeerCerts maintains the certificate Secrets and returns the operator's identity. It sets s.peerSecret to the
// name of the nodes' Secret.
func (r *Reconciler) reconcilePeerCerts(ctx context.Context, s *scope, runner *coordinatorRunner) (*pki.Identity, error) {
	desired := s.kvc.Spec.PeerTLS
	if desired == nil {
		desired = &v1alpha1.PeerTLSSpec{}
	}
	name := pki.Name{Cluster: s.kvc.Name, Namespace: s.kvc.Namespace}
	if desired.SecretName != "" {
		s.peerSecret = desired.SecretName
		nodes, _, err := r.readIdentity(ctx, s, desired.SecretName, name, pki.RoleNode)
		if err != nil {
			return nil, err
		}
		s.recordCertExpiry(nodes, desired.SecretName)
		if err := r.ensureMutualTrust(ctx, s, name, s.tlsReports()); err != nil {
			return nil, err
		}
		operator, has, err := r.readIdentity(ctx, s, desired.OperatorSecretName, name, pki.RoleOperator)
		if err != nil {
			return nil, err
		}
		s.warnOfExpiry(operator, "operator", desired.OperatorSecretName)
		return runner.identity(operator, has), nil
	}
	s.peerSecret = objects.PeerSecretName(s.kvc.Name)
	if live := s.liveSecurity(); !s.peerTLS && live.PeerSecret != s.peerSecret {
		// TLS is being disabled, and spec.peerTLS no longer names the certificates in use.
		if last := runner.peers.Load(); last != nil && last.Identity != nil {
			return last.Identity, nil
		}
		return nil, health.Problemf(health.CertificateUnusable, "the operator's certificate is no longer available: "+
			"keep secretName and operatorSecretName in spec.peerTLS until status.peerTLS.mode is Disabled")
	}
	sign, err := r.signer(ctx, s, desired.IssuerSecretName, name)
	if err != nil {
		return nil, err
	}
	reports := s.tlsReports()
	bundle, err := r.ensureNodeCert(ctx, s, sign, reports)
	if err != nil {
		return nil, err
	}
	if err := r.ensureViewerCert(ctx, s, sign, reports, bundle); err != nil && !s.reportCredentialError(err) {
		return nil, err
	}
	has, err := sign.nextClientCert(runner.operatorCert, pki.RoleOperator, operatorCertLifetime, operatorCertRenewBefore, bundle, reports)
	if err != nil {
		return nil, err
	}
	operator, err := has.identity()
	if err != nil {
		return nil, err
	}
	return runner.identity(operator, has), nil
}

// identity returns the previous Identity if the certificate data is unchanged, so that connections are kept. Otherwise
// it returns next.
func (runner *coordinatorRunner) identity(next *pki.Identity, has certBundle) *pki.Identity {
	if last := runner.peers.Load(); last != nil && last.Identity != nil && maps.EqualFunc(runner.operatorCert, has, bytes.Equal) {
		return last.Identity
	}
	runner.operatorCert = has
	return next
}

// readIdentity reads a user-provided certificate.
func (r *Reconciler) readIdentity(
	ctx context.Context, s *scope, secret string, name pki.Name, role pki.Role,
) (*pki.Identity, certBundle, error) {
	found, err := r.Secrets.Get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: secret})
	if err != nil {
		return nil, nil, err
	}
	if found == nil {
		return nil, nil, health.Problemf(health.CertificateUnusable,
			"Secret %s not found: create it with a certificate for %s, or omit spec.peerTLS.secretName", secret, name.DNS(role))
	}
	i, err := parseUserCert(secret, found.Data, name, role, r.Clock())
	return i, certBundle(found.Data), err
}

// signer returns the cluster's CA: the one in the Secret named issuer or, if issuer is empty, one that the operator
// manages.
func (r *Reconciler) signer(ctx context.Context, s *scope, issuer string, name pki.Name) (*signer, error) {
	now := r.Clock()
	if issuer != "" {
		found, err := r.Secrets.Get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: issuer})
		if err != nil {
			return nil, err
		}
		if found == nil {
			return nil, health.Problemf(health.CertificateUnusable, "CA Secret %s not found: create it, or omit spec.peerTLS.issuerSecretName",
				issuer)
		}
		return readSigner(found, name, now)
	}
	fresh := func() (*corev1.Secret, error) { return secrets.NewAuthority(s.kvc, "ringkv "+name.String(), now) }
	secret, _, err := r.Secrets.Ensure(ctx, s.kvc, objects.AuthorityName(s.kvc.Name), fresh)
	if err != nil {
		return nil, suggestOwnSecret(err, health.CertificateUnusable, "spec.peerTLS.secretName and operatorSecretName")
	}
	sign, err := readSigner(secret, name, now)
	if err != nil || sign.authority.Expires().Sub(now) > caRenewBefore {
		return sign, err
	}
	next, err := fresh()
	if err != nil {
		return nil, err
	}
	if secret, err = r.Secrets.Update(ctx, s.kvc, secret, next.Data); err != nil {
		return nil, err
	}
	return readSigner(secret, name, now)
}

func readSigner(secret *corev1.Secret, name pki.Name, now time.Time) (*signer, error) {
	sign, err := newSigner(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey], name, now)
	if err != nil {
		return nil, health.Problemf(health.CertificateUnusable, "Secret %s cannot be used: %v", secret.Name, err)
	}
	if !now.Before(sign.authority.Expires()) {
		return nil, health.Problemf(health.CertificateUnusable, "the CA in Secret %s expired at %s: renew it", secret.Name,
			sign.authority.Expires().UTC().Format(time.RFC3339))
	}
	return sign, nil
}

// suggestOwnSecret turns secrets.ErrNoSecret into a finding that tells the user to provide the Secret.
func suggestOwnSecret(err error, reason, fields string) error {
	if errors.Is(err, secrets.ErrNoSecret) {
		return health.Problemf(reason, "%v: create the Secret yourself and reference it in %s", err, fields)
	}
	return err
}

// ensureNodeCert creates or renews the nodes' Secret and returns the CA bundle that they trust.
func (r *Reconciler) ensureNodeCert(ctx context.Context, s *scope, sign *signer, reports tlsReports) ([]byte, error) {
	secret, _, err := r.Secrets.Ensure(ctx, s.kvc, s.peerSecret, func() (*corev1.Secret, error) {
		var trusted []byte
		if live := s.liveSecurity(); live != nil && live.PeerSecret == s.peerSecret {
			trusted = r.runners.getOrStart(s.kvc).operatorCert[objects.ClientCAKey]
		}
		has, err := sign.recreateNodeCert(trusted)
		return objects.Secret(s.kvc, corev1.SecretTypeTLS, has), err
	})
	if err != nil {
		return nil, suggestOwnSecret(err, health.CertificateUnusable, "spec.peerTLS.secretName and operatorSecretName")
	}
	has, err := sign.nextNodeCert(secret.Data, reports)
	if err != nil {
		return nil, err
	}
	if !maps.EqualFunc(secret.Data, has, bytes.Equal) {
		if secret, err = r.Secrets.Update(ctx, s.kvc, secret, has); err != nil {
			return nil, err
		}
		r.event(s, corev1.EventTypeNormal, "CertificateRenewed", "Certify",
			"the nodes are reloading certificates or CAs from Secret %s, without a restart", secret.Name)
	}
	nodes, err := certBundle(secret.Data).identity()
	if err != nil {
		return nil, err
	}
	s.recordCertExpiry(nodes, secret.Name)
	return secret.Data[objects.ClientCAKey], r.ensureMutualTrust(ctx, s, sign.name, reports)
}

// ensureMutualTrust makes pods with the old and the new peer Secret trust each other during the rollout.
func (r *Reconciler) ensureMutualTrust(ctx context.Context, s *scope, name pki.Name, reports tlsReports) error {
	live := s.liveSecurity()
	if !s.peerTLS || live == nil || live.PeerSecret == s.peerSecret || len(s.pods) == 0 {
		return nil
	}
	before, err := r.Secrets.Get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: live.PeerSecret})
	if before == nil || err != nil {
		return err
	}
	next, err := r.Secrets.Get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: s.peerSecret})
	if next == nil || err != nil {
		return err
	}
	for _, side := range [][2]*corev1.Secret{{before, next}, {next, before}} {
		verifier, other := side[0], side[1]
		if certBundle(verifier.Data).trusts(other.Data, name) {
			continue
		}
		if verifier.Labels[objects.LabelManagedBy] != objects.Manager {
			return health.Problemf(health.CertificateUnusable, "ca.crt in Secret %s lacks the CA that signed the certificate in Secret %s: "+
				"add that CA and keep it until all pods are replaced", verifier.Name, other.Name)
		}
		data := maps.Clone(verifier.Data)
		data[objects.ClientCAKey] = slices.Concat(data[objects.ClientCAKey], []byte("\n"), other.Data[objects.ClientCAKey])
		if _, err := r.Secrets.Update(ctx, s.kvc, verifier, data); err != nil {
			return err
		}
	}
	authorities, err := certBundle(next.Data).identity()
	if err != nil {
		return err
	}
	for _, print := range authorities.Authorities() {
		if !reports.allTrust(print) {
			return health.Problemf(health.CertificateUnusable,
				"the nodes have not loaded all CAs from Secret %s yet: Kubernetes updates mounted files within two minutes", next.Name)
		}
	}
	return nil
}

// ensureViewerCert creates or renews the Secret that kubectl kv uses.
func (r *Reconciler) ensureViewerCert(ctx context.Context, s *scope, sign *signer, reports tlsReports, bundle []byte) error {
	next := func(has certBundle) (certBundle, error) {
		return sign.nextClientCert(has, pki.RoleViewer, nodeCertLifetime, nodeCertRenewBefore, bundle, reports)
	}
	secret, _, err := r.Secrets.Ensure(ctx, s.kvc, objects.ViewerSecretName(s.kvc.Name), func() (*corev1.Secret, error) {
		has, err := next(nil)
		return objects.Secret(s.kvc, corev1.SecretTypeTLS, has), err
	})
	if err != nil {
		return err
	}
	has, err := next(secret.Data)
	if err == nil && !maps.EqualFunc(secret.Data, has, bytes.Equal) {
		_, err = r.Secrets.Update(ctx, s.kvc, secret, has)
	}
	return err
}

// recordCertExpiry records when the node certificate expires, and adds a warning if that is soon.
func (s *scope) recordCertExpiry(nodes *pki.Identity, secret string) {
	ends := metav1.NewTime(nodes.Expires())
	s.peerExpires = &ends
	s.warnOfExpiry(nodes, "node", secret)
}

// warnOfExpiry adds a warning if the renewal of a certificate, or of its CA, is overdue.
func (s *scope) warnOfExpiry(i *pki.Identity, holder, secret string) {
	renewBy := i.RenewBy()
	if secret == objects.PeerSecretName(s.kvc.Name) { // the operator renews it for shorter and shorter periods as the CA nears its end
		renewBy = i.Expires().Add(-expiryWarning)
	}
	if s.maintenance.now.Before(renewBy) {
		return
	}
	what := "the " + holder + " certificate"
	if i.CAExpiresFirst() {
		what = "the CA of " + what
	}
	if desired := s.kvc.Spec.PeerTLS; desired != nil && desired.IssuerSecretName != "" {
		what, secret = "the issuer of the "+holder+" certificate", desired.IssuerSecretName
	}
	s.warnings = append(s.warnings, health.Problemf(health.CertificateExpires,
		"%s in Secret %s expires at %s: renew the certificate and its CA. After that, new connections to the nodes fail",
		what, secret, i.Expires().UTC().Format(time.RFC3339)))
}

// tlsReports returns the TLS state last reported by the node of each pod.
func (s *scope) tlsReports() tlsReports {
	out := tlsReports{pods: len(s.pods)}
	for _, pod := range s.pods {
		if n, ok := s.nodeStatuses[pod.Name]; ok {
			out.nodes = append(out.nodes, n.PeerTLS)
		}
	}
	return out
}
