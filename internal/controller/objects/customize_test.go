package objects

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

func statefulSetOf(c *v1alpha1.KVCluster, in StatefulSetInput) *appsv1.StatefulSet {
	return convert[appsv1.StatefulSet](StatefulSet(c, in))
}

// Each setting must reach the pod and change the template's digest, which decides whether pods are restarted.
func TestPodSettings(t *testing.T) {
	in := StatefulSetInput{Security: &Security{PeerSecret: "demo-peer"}}
	plain := statefulSetOf(defaultCluster(), in).Spec.Template
	type pod = corev1.PodSpec
	type custom = v1alpha1.PodSpec
	for settings, apply := range map[string]func(*pod, custom){
		`securityContext: {runAsUser: 1000}`:         func(p *pod, c custom) { p.SecurityContext = c.SecurityContext },
		`containerSecurityContext: {runAsUser: 100}`: func(p *pod, c custom) { p.Containers[0].SecurityContext = c.ContainerSecurityContext },
		`env: [{name: A, value: b}]`:                 func(p *pod, c custom) { p.Containers[0].Env = append(p.Containers[0].Env, c.Env...) },
		`envFrom: [{secretRef: {name: a}}]`:          func(p *pod, c custom) { p.Containers[0].EnvFrom = c.EnvFrom },
		`volumes: [{name: a, emptyDir: {}}]`:         func(p *pod, c custom) { p.Volumes = append(p.Volumes, c.Volumes...) },
		`initContainers: [{name: a, image: b}]`:      func(p *pod, c custom) { p.InitContainers = c.InitContainers },
		`sidecars: [{name: a, image: b}]`:            func(p *pod, c custom) { p.Containers = append(p.Containers, c.Sidecars...) },
		`volumeMounts: [{name: a, mountPath: /a}]`: func(p *pod, c custom) {
			p.Containers[0].VolumeMounts = append(p.Containers[0].VolumeMounts, c.VolumeMounts...)
		},
	} {
		c := defaultCluster()
		require.NoError(t, yaml.UnmarshalStrict([]byte(settings), &c.Spec.Pod))
		want, got := plain.Spec.DeepCopy(), statefulSetOf(c, in).Spec.Template
		apply(want, c.Spec.Pod)
		require.Equal(t, *want, got.Spec, settings)
		require.NotEqual(t, plain.Annotations[annotationTemplate], got.Annotations[annotationTemplate], settings)
	}
}

func TestAssignedIDsAreLeftToThePlatform(t *testing.T) {
	pod := statefulSetOf(defaultCluster(), StatefulSetInput{AssignedIDs: true}).Spec.Template.Spec
	require.Equal(t, &corev1.PodSecurityContext{
		RunAsNonRoot: new(true), FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch),
		SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
	}, pod.SecurityContext)
}

func TestClaimTemplateKeepsItsMetadata(t *testing.T) {
	c := defaultCluster()
	c.Spec.Storage.ClaimMetadata.Annotations = map[string]string{"example.com/tier": "gold"}
	live := statefulSetOf(c, StatefulSetInput{})
	require.Equal(t, "gold", live.Spec.VolumeClaimTemplates[0].Annotations["example.com/tier"])
	c.Spec.Storage.ClaimMetadata = v1alpha1.Metadata{Labels: map[string]string{"team": "shop"}}
	require.Equal(t, live, statefulSetOf(c, StatefulSetInput{Live: live}), "the claim template is immutable")
}

func TestSetCustomMetadataRemovesOnlyItsOwnKeys(t *testing.T) {
	foreign := map[string]string{"foreign": "x"}
	o := &metav1.ObjectMeta{Labels: foreign, Annotations: foreign}
	require.False(t, SetCustomMetadata(o))
	first := v1alpha1.Metadata{Labels: map[string]string{"a": "1", "b": "1"}, Annotations: map[string]string{"c": "1"}}
	second := v1alpha1.Metadata{Labels: map[string]string{"b": "2"}}
	require.True(t, SetCustomMetadata(o, first, second))
	require.Equal(t, map[string]string{"foreign": "x", "a": "1", "b": "2"}, o.Labels)
	require.Equal(t, "1", o.Annotations["c"])
	require.False(t, SetCustomMetadata(o, first, second))
	require.True(t, SetCustomMetadata(o))
	require.Equal(t, &metav1.ObjectMeta{Labels: map[string]string{"foreign": "x"}, Annotations: map[string]string{"foreign": "x"}}, o)
}

func TestPodSettingsAreNotRecordedInBackups(t *testing.T) {
	c := defaultCluster()
	c.Spec.Pod.Env = []corev1.EnvVar{{Name: "HTTPS_PROXY", Value: "http://user:password@proxy"}}
	require.Equal(t, RecordedSettings(&defaultCluster().Spec), RecordedSettings(&c.Spec))
}
