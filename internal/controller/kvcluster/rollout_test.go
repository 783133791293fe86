package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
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

func TestRolloutWaitsWhileAnUpdatedPodIsInACrashLoop(t *testing.T) {
	kvc := &v1alpha1.KVCluster{}
	r, s := newIdleReconciler(newFakeClient(t), kvc), newScope(kvc, noon)
	s.statefulSet, s.pods, s.result = newRollout("demo-0", "demo-1")
	s.templateUnseen = true // only plan the restart
	sidecar := corev1.ContainerStatus{Name: "proxy", Ready: true, RestartCount: 2}
	sidecar.State.Running = &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(noon)}
	for _, pod := range s.pods {
		pod.Status.InitContainerStatuses = []corev1.ContainerStatus{sidecar}
	}
	for age, waiting := range map[time.Duration]string{time.Second: "container proxy of demo-2 has just been restarted", crashGrace: ""} {
		r.Clock = func() time.Time { return noon.Add(age) }
		require.NoError(t, r.restartPods(t.Context(), s))
		require.Equal(t, waiting, s.maintenance.waiting)
		require.Equal(t, waiting == "", s.maintenance.pod != nil)
	}
}
