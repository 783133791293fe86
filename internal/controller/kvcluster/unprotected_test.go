package kvcluster

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

func TestOpenLoadBalancersAreReported(t *testing.T) {
	for manifest, want := range map[string]bool{
		`{service: {type: NodePort}}`:                                                 false,
		`{service: {type: LoadBalancer}}`:                                             true,
		`{service: {type: LoadBalancer}, access: {mode: Optional}}`:                   true,
		`{service: {type: LoadBalancer}, access: {mode: Required}}`:                   false,
		`{service: {type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8]}}`:     false,
		`{service: {type: LoadBalancer, loadBalancerSourceRanges: [0.0.0.0/0]}}`:      true,
		`{service: {type: LoadBalancer}, tls: {clientAuth: Require}}`:                 true,
		`{service: {type: LoadBalancer}, tls: {clientAuth: Require, plain: Refused}}`: false,
		`{externalAccess: {type: LoadBalancer}}`:                                      true,
		`{externalAccess: {type: LoadBalancer}, tls: {clientAuth: Require}}`:          false,
	} {
		var spec v1alpha1.KVClusterSpec
		require.NoError(t, yaml.UnmarshalStrict([]byte(manifest), &spec))
		require.Equal(t, want, unprotected(&spec, v1alpha1.AccessOpen) != nil, manifest)
		require.Nil(t, unprotected(&spec, v1alpha1.AccessRequired), "%s, with a password from ACL SETUSER", manifest)
	}
}
