package kvcluster

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
)

// unprotected returns the Unprotected condition, or nil if it does not apply. applied is the mode that the nodes enforce, if known. Many
// clouds give a load balancer a public address by default, and no portable field tells whether one has.
func unprotected(spec *v1alpha1.KVClusterSpec, applied v1alpha1.AccessMode) *condition.Value {
	if applied == "" || applied == v1alpha1.AccessRequired || spec.Access != nil && spec.Access.Mode == v1alpha1.AccessRequired {
		return nil
	}
	needsCertificate := spec.TLS != nil && spec.TLS.ClientAuth == v1alpha1.ClientAuthRequire
	var field string
	switch s, e := spec.Service, spec.ExternalAccess; {
	case admitsAll(s.Type, s.LoadBalancerSourceRanges) && (!needsCertificate || spec.TLS.Plain != v1alpha1.PlainRefused):
		field = "spec.service"
	case e != nil && admitsAll(e.Type, e.LoadBalancerSourceRanges) && !needsCertificate:
		field = "spec.externalAccess"
	default:
		return nil
	}
	return new(condition.True(reasonOpenLoadBalancer, "the load balancer of %[1]s may be reachable from the internet, and clients need no "+
		"password: require one with spec.access, or set %[1]s.loadBalancerSourceRanges", field))
}

// admitsAll reports whether a Service is a load balancer that accepts any source address.
func admitsAll(t corev1.ServiceType, sourceRanges []string) bool {
	isAny := func(cidr string) bool { return strings.HasSuffix(strings.TrimSpace(cidr), "/0") }
	return t == corev1.ServiceTypeLoadBalancer && (len(sourceRanges) == 0 || slices.ContainsFunc(sourceRanges, isAny))
}
