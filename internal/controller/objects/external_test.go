package objects

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

func TestExternalAddress(t *testing.T) {
	for _, tc := range []struct{ access, ingress, hostIP, want string }{
		{`{type: NodePort, firstNodePort: 30400}`, ``, "192.0.2.1", "192.0.2.1:30402"},
		{`{type: NodePort, firstNodePort: 30400}`, ``, "2001:db8::1", "[2001:db8::1]:30402"},
		{`{type: NodePort, firstNodePort: 30400}`, ``, "", ""},
		{`{type: NodePort, firstNodePort: 30400, host: kv.example.com}`, ``, "192.0.2.1", "kv.example.com:30402"},
		{`{type: LoadBalancer}`, ``, "192.0.2.1", ""},
		{`{type: LoadBalancer}`, `[{ip: 192.0.2.9}]`, "192.0.2.1", "192.0.2.9:6381"},
		{`{type: LoadBalancer}`, `[{ip: 192.0.2.9, hostname: lb.example.com}]`, "", "lb.example.com:6381"},
		{`{type: LoadBalancer, host: $(POD_NAME).example.com}`, `[{ip: 192.0.2.9}]`, "", "demo-2.example.com:6381"},
	} {
		c := defaultCluster()
		require.NoError(t, yaml.UnmarshalStrict([]byte(tc.access), &c.Spec.ExternalAccess))
		service := convert[corev1.Service](ExternalService(c, 2))
		require.NoError(t, yaml.UnmarshalStrict([]byte(tc.ingress), &service.Status.LoadBalancer.Ingress))
		require.Equal(t, tc.want, ExternalAddress(c, 2, service, &corev1.Pod{Status: corev1.PodStatus{HostIP: tc.hostIP}}), "%+v", tc)
	}
}

func TestExternalServiceSelectsOnePod(t *testing.T) {
	c := defaultCluster()
	c.Spec.ExternalAccess = &v1alpha1.ExternalAccessSpec{
		Type:            corev1.ServiceTypeLoadBalancer,
		ServiceMetadata: v1alpha1.Metadata{Annotations: map[string]string{"dns": "$(POD_NAME).example.com"}},
	}
	service := convert[corev1.Service](ExternalService(c, 1))
	require.Equal(t, "demo-1", service.Spec.Selector["statefulset.kubernetes.io/pod-name"])
	require.Equal(t, "demo-1.example.com", service.Annotations["dns"])
	ordinal, ok := ExternalServiceOrdinal("demo", service.Name)
	require.True(t, ok)
	require.Equal(t, 1, ordinal)
}

func TestClientServiceHasFixedNodePorts(t *testing.T) {
	c := defaultCluster()
	c.Spec.Service = v1alpha1.ServiceSpec{Type: corev1.ServiceTypeNodePort, NodePorts: map[string]int32{"resp": 30379}}
	ports := map[string]int32{}
	for _, port := range convert[corev1.Service](ClientService(c, nil)).Spec.Ports {
		ports[port.Name] = port.NodePort
	}
	require.Equal(t, map[string]int32{"resp": 30379, "resp-cluster": 0, "http": 0}, ports)
}
