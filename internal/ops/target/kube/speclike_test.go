package kube

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

func TestSpecLikeSharesNoPortsOrGeneratedSecrets(t *testing.T) {
	var original, want v1alpha1.KVClusterSpec
	require.NoError(t, yaml.UnmarshalStrict([]byte(`{paused: true, stopped: true, drill: true, service: {nodePorts: {resp: 30379}},
		externalAccess: {type: NodePort, firstNodePort: 30010}, tls: {secretName: demo-tls, generate: {}}}`), &original))
	require.NoError(t, yaml.UnmarshalStrict([]byte(`{externalAccess: {type: NodePort}, tls: {secretName: trial-tls, generate: {}}}`), &want))
	require.Equal(t, want, specLike(original, "trial"))
}
