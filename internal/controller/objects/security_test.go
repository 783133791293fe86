package objects

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func statefulSetWithSecurity(g *Security) *appsv1.StatefulSet {
	set := convert[appsv1.StatefulSet](StatefulSet(defaultCluster(), StatefulSetInput{Replicas: 3, Image: "image", Security: g}))
	set.Status.UpdateRevision = "new"
	return set
}

func TestSecurityGoldenAndRoundTrip(t *testing.T) {
	all := &Security{PeerSecret: "demo-peer", RequirePeerTLS: true, RequireLogin: true, MetricsLogin: true}
	set := statefulSetWithSecurity(all)
	golden(t, "guarded-pod", set.Spec.Template)
	for _, g := range []*Security{
		nil, all, {PeerSecret: "company"}, {PeerSecret: "demo-peer", AllowPlain: true},
		{PeerSecret: "demo-peer", AllowPlain: true, Enabling: true},
	} {
		require.Equal(t, g, SecurityOf(statefulSetWithSecurity(g)))
	}
}

func TestIsPodCurrentIgnoresStartupSettings(t *testing.T) {
	podWith := func(g *Security) *corev1.Pod {
		set := statefulSetWithSecurity(g)
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
			Annotations: set.Spec.Template.Annotations, Labels: map[string]string{appsv1.ControllerRevisionHashLabelKey: "old"},
		}}
	}
	pod := podWith(&Security{PeerSecret: "demo-peer"})
	require.True(t, IsPodCurrent(statefulSetWithSecurity(&Security{PeerSecret: "demo-peer", RequirePeerTLS: true, RequireLogin: true}), pod))
	for name, g := range map[string]*Security{
		"another certificate": {PeerSecret: "company"},
		"guarded metrics":     {PeerSecret: "demo-peer", MetricsLogin: true},
		"disabling TLS":       {PeerSecret: "demo-peer", AllowPlain: true},
		"no security":         nil,
	} {
		require.False(t, IsPodCurrent(statefulSetWithSecurity(g), pod), name)
	}
	require.False(t, IsPodCurrent(statefulSetWithSecurity(&Security{PeerSecret: "demo-peer"}), podWith(nil)))
	restarted := statefulSetWithSecurity(&Security{PeerSecret: "demo-peer"})
	restarted.Spec.Template.Annotations["kubectl.kubernetes.io/restartedAt"] = "now"
	require.False(t, IsPodCurrent(restarted, pod), "kubectl rollout restart")
}
