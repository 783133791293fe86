package secrets

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

func TestBelongsTo(t *testing.T) {
	kvc := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Name: "demo", UID: "second", CreationTimestamp: metav1.Unix(100, 0)}}
	for name, c := range map[string]struct {
		edit func(*corev1.Secret)
		want bool
	}{
		"owned":                  {func(*corev1.Secret) {}, true},
		"orphaned":               {func(s *corev1.Secret) { s.OwnerReferences = nil }, true},
		"owned by a predecessor": {func(s *corev1.Secret) { s.OwnerReferences[0].UID = "first" }, false},
		"created by a user":      {func(s *corev1.Secret) { s.OwnerReferences, s.Labels = nil, nil }, false},
		"of another cluster":     {func(s *corev1.Secret) { s.OwnerReferences, s.Labels[objects.LabelInstance] = nil, "other" }, false},
		"detached by a user":     {func(s *corev1.Secret) { s.OwnerReferences, s.CreationTimestamp = nil, metav1.Unix(101, 0) }, false},
	} {
		secret := objects.Secret(kvc, corev1.SecretTypeOpaque, nil)
		secret.CreationTimestamp = metav1.Unix(99, 0)
		c.edit(secret)
		if got := BelongsTo(secret, kvc); got != c.want {
			t.Errorf("%s: BelongsTo = %v, want %v", name, got, c.want)
		}
	}
}
