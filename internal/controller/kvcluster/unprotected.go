package kvcluster

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/health"
)

// unprotected returns the Unprotected condition, or nil if it does not apply. applied is the mode that the nodes enforce, if known.
func (s *scope) unprotected(applied v1alpha1.AccessMode) *condition.Value {
	var problems []health.Finding
	spec := s.kvc.Spec
	spec.TLS = s.desiredTLS()
	if open := openToClients(&spec, applied); open != nil {
		problems = append(problems, *open)
	}
	if remedy := s.peerPortRemedy(); remedy != "" {
		problems = append(problems, health.Problemf(health.PeerPortOpen,
			"the peer port needs no certificate, so anyone who can reach it can read and destroy all data, and change users: %s", remedy))
	}
	if tls := spec.TLS; tls != nil && tls.ClientAuth == v1alpha1.ClientAuthRequire && tls.Plain == v1alpha1.PlainAllowed {
		problems = append(problems, health.Problemf(health.PlainPortsOpen,
			"the plaintext ports serve clients without the required certificate: set spec.tls.plain to Refused once all clients use TLS"))
	}
	if len(problems) == 0 {
		return nil
	}
	return new(condition.True(problems[0].Reason, "%s", summarizeFindings(problems)))
}

// openToClients returns a finding if clients need neither a password nor a certificate, and otherwise nil. Many clouds give a load
// balancer a public address by default, and no portable field tells whether one has.
func openToClients(spec *v1alpha1.KVClusterSpec, applied v1alpha1.AccessMode) *health.Finding {
	needsCertificate := spec.TLS != nil && spec.TLS.ClientAuth == v1alpha1.ClientAuthRequire
	if applied == "" || applied == v1alpha1.AccessRequired || (needsCertificate && spec.TLS.Plain == v1alpha1.PlainRefused) {
		return nil
	}
	var field string
	switch s, e := spec.Service, spec.ExternalAccess; {
	case admitsAll(s.Type, s.LoadBalancerSourceRanges):
		field = "spec.service"
	case e != nil && admitsAll(e.Type, e.LoadBalancerSourceRanges) && !needsCertificate:
		field = "spec.externalAccess"
	default:
		return new(health.Problemf(health.NoPassword, "clients need no password, so anyone who can reach the cluster can read and write "+
			"its data: set spec.access.mode to Optional, give the applications the password, and then set it to Required"))
	}
	return new(health.Problemf(health.OpenLoadBalancer, "the load balancer of %[1]s may be reachable from the internet, and clients need "+
		"no password: set spec.access.mode to Required, or set %[1]s.loadBalancerSourceRanges", field))
}

// peerPortRemedy says what would close the peer port, or returns "" if it is closed.
func (s *scope) peerPortRemedy() string {
	desired, live := s.kvc.Spec.PeerTLS, s.liveSecurity()
	switch {
	case s.statefulSet == nil, s.peerTLSMode() == v1alpha1.PeerTLSRequired:
		return ""
	case !s.peerTLS && desired != nil:
		return "remove spec.peerTLS.mode"
	case !s.peerTLS && !s.mayCreateSecrets:
		return "the operator may not create certificates, so provide them in spec.peerTLS.secretName and operatorSecretName"
	case !s.peerTLS && s.logFormat() == 0:
		return "" // not known yet
	case s.logFormat() != 0 && !s.supportsPeerTLS():
		return "upgrade the nodes with spec.image, and do not hold the log format"
	case s.kvc.Spec.Paused && live == nil:
		return "set spec.paused to false"
	case live == nil && s.noPeerCertificate != "":
		return "the nodes cannot get certificates; see the condition Degraded"
	case live == nil || live.AllowPlain:
		return "wait until the operator has enabled peer TLS on all nodes"
	}
	return ""
}

// admitsAll reports whether a Service is a load balancer that accepts any source address.
func admitsAll(t corev1.ServiceType, sourceRanges []string) bool {
	isAny := func(cidr string) bool { return strings.HasSuffix(strings.TrimSpace(cidr), "/0") }
	return t == corev1.ServiceTypeLoadBalancer && (len(sourceRanges) == 0 || slices.ContainsFunc(sourceRanges, isAny))
}
