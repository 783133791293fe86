package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

func TestRestartedAt(t *testing.T) {
	restarted := func(at string, age time.Duration) metav1.ObjectMeta {
		return metav1.ObjectMeta{
			CreationTimestamp: metav1.NewTime(noon.Add(-age)), Annotations: map[string]string{objects.AnnotationRestartedAt: at},
		}
	}
	s := &scope{}
	require.Empty(t, s.restartedAt(), "a new cluster")
	s.pods = map[int]*corev1.Pod{0: {}, 1: {ObjectMeta: restarted("tuesday", time.Hour)}, 2: {ObjectMeta: restarted("friday", time.Minute)}}
	require.Equal(t, "friday", s.restartedAt(), "a recreated StatefulSet continues the last restart")

	s.statefulSet = &appsv1.StatefulSet{}
	s.statefulSet.Spec.Template.ObjectMeta = restarted("sunday", 0)
	owned := &metav1.FieldsV1{}
	require.NoError(t, owned.UnmarshalJSON(
		[]byte(`{"f:spec":{"f:template":{"f:metadata":{"f:annotations":{"f:kubectl.kubernetes.io/restartedAt":{}}}}}}`)))
	for manager, want := range map[string]string{kubeutil.FieldOwner: "sunday", "kubectl-rollout": ""} {
		s.statefulSet.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: manager, FieldsV1: owned}}
		require.Equal(t, want, s.restartedAt(), "owned by %s", manager)
	}
}
