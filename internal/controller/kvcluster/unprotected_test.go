package kvcluster

import (
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/health"
)

func TestOpenClustersAreReported(t *testing.T) {
	for manifest, want := range map[string]string{
		`{service: {type: NodePort}}`:                                                        health.NoPassword,
		`{service: {type: LoadBalancer}}`:                                                    health.OpenLoadBalancer,
		`{service: {type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8]}}`:            health.NoPassword,
		`{service: {type: LoadBalancer, loadBalancerSourceRanges: [0.0.0.0/0]}}`:             health.OpenLoadBalancer,
		`{service: {type: LoadBalancer}, tls: {clientAuth: Require, plain: Allowed}}`:        health.OpenLoadBalancer,
		`{service: {type: LoadBalancer}, tls: {clientAuth: Require, plain: Refused}}`:        "",
		`{externalAccess: {type: LoadBalancer}}`:                                             health.OpenLoadBalancer,
		`{externalAccess: {type: LoadBalancer}, tls: {clientAuth: Require, plain: Allowed}}`: health.NoPassword,
	} {
		var spec v1alpha1.KVClusterSpec
		require.NoError(t, yaml.UnmarshalStrict([]byte(manifest), &spec))
		for _, mode := range []v1alpha1.AccessMode{v1alpha1.AccessOpen, v1alpha1.AccessOptional} {
			require.Equal(t, want, ptr.Deref(openToClients(&spec, mode), health.Finding{}).Reason, manifest)
		}
		require.Nil(t, openToClients(&spec, v1alpha1.AccessRequired), manifest)
	}
}
