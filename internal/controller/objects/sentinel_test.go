package objects

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

func TestSentinelSettings(t *testing.T) {
	c := fullCluster()
	c.Spec.Sentinel = v1alpha1.SentinelSpec{MasterNames: []string{"a", "b"}, DiscoveryPort: v1alpha1.SentinelTLS}
	variables := func(tls *v1alpha1.TLSSpec) []corev1.EnvVar {
		all := statefulSetOf(c, StatefulSetInput{TLS: tls}).Spec.Template.Spec.Containers[0].Env
		return slices.DeleteFunc(all, func(e corev1.EnvVar) bool { return !strings.HasPrefix(e.Name, "RINGKV_SENTINEL_") })
	}
	want := []corev1.EnvVar{
		{Name: "RINGKV_SENTINEL_MASTERS", Value: "a,b"},
		{Name: "RINGKV_SENTINEL_PORT", Value: "26379"}, {Name: "RINGKV_SENTINEL_TLS", Value: "true"},
	}
	require.Equal(t, want, variables(c.Spec.TLS))
	require.Equal(t, want[:1], variables(nil), "the certificate is not usable yet")
	require.Contains(t, ClientService(c, nil).Spec.Ports, *servicePort("sentinel", PortSentinel))
	require.Contains(t, NetworkPolicy(c, "").Spec.Ingress[1].Ports, *networkPort(PortSentinel))
}
