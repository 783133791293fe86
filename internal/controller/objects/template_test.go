package objects

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// portSettings returns the variables that open ports, by name.
func portSettings(set *appsv1.StatefulSet) map[string]string {
	out := map[string]string{}
	for _, e := range set.Spec.Template.Spec.Containers[0].Env {
		if e.Name == envProtectedMode || e.Name == envRequirePeerTLS || e.Name == envPlainBind {
			out[e.Name] = e.Value
		}
	}
	return out
}

func TestPodsStateTheirOpenPortsAfterAnyChange(t *testing.T) {
	allowed := &v1alpha1.TLSSpec{SecretName: "tls", Plain: v1alpha1.PlainAllowed}
	refused := &v1alpha1.TLSSpec{SecretName: "tls", Plain: v1alpha1.PlainRefused}
	cases := []struct {
		in   StatefulSetInput
		want map[string]string
	}{
		{StatefulSetInput{}, map[string]string{envRequirePeerTLS: "false"}},
		{StatefulSetInput{TLS: allowed}, map[string]string{envRequirePeerTLS: "false", envPlainBind: "0.0.0.0"}},
		{StatefulSetInput{TLS: refused}, map[string]string{envRequirePeerTLS: "false"}},
		{StatefulSetInput{Security: &Security{PeerSecret: "peer"}}, map[string]string{}},
		{StatefulSetInput{Security: &Security{PeerSecret: "peer", AllowPlain: true}}, map[string]string{envRequirePeerTLS: "false"}},
		{
			StatefulSetInput{Security: &Security{PeerSecret: "peer", AllowPlain: true, Enabling: true}},
			map[string]string{envRequirePeerTLS: "false"},
		},
	}
	for i, from := range cases {
		for j, to := range cases {
			to.in.Live = convert[appsv1.StatefulSet](StatefulSet(defaultCluster(), from.in))
			to.want[envProtectedMode] = "no"
			require.Equal(t, to.want, portSettings(convert[appsv1.StatefulSet](StatefulSet(defaultCluster(), to.in))), "from %d to %d", i, j)
		}
	}
}

func TestOlderTemplateStaysUntilPodsRestartAnyway(t *testing.T) {
	c := defaultCluster()
	released, err := os.ReadFile("testdata/guarded-pod-needed-keys.golden.yaml") // must never be regenerated
	require.NoError(t, err)
	live := &appsv1.StatefulSet{}
	require.NoError(t, yaml.UnmarshalStrict(released, &live.Spec.Template))
	in := StatefulSetInput{Image: "image", Security: SecurityOf(live), Live: live}
	require.Equal(t, live.Spec.Template, convert[appsv1.StatefulSet](StatefulSet(c, in)).Spec.Template, "after an operator upgrade")

	in.Security = &Security{PeerSecret: "peer"}
	in.Restore = MountsFor(&v1alpha1.BackupPlace{SecretName: "bucket"})
	live.Spec.Template = *convert[corev1.PodTemplateSpec](podTemplate(c, in, versionUnstatedPorts))
	in.Restore = BackupMounts{}
	require.Equal(t, live.Spec.Template, convert[appsv1.StatefulSet](StatefulSet(c, in)).Spec.Template, "after a restore")

	in.Security = &Security{PeerSecret: "peer", RequireLogin: true, RequirePeerTLS: true}
	require.True(t, restartsNothing(live.Spec.Template, template(c, in)), "requiring a password restarts no pod")

	in.Image = "new"
	require.Contains(t, portSettings(convert[appsv1.StatefulSet](StatefulSet(c, in))), envProtectedMode)
}
