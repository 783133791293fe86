package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestFailedExpansionIsRefusedUntilItIsReverted(t *testing.T) {
	claim := newTestClaim("2Gi", "1Gi")
	refusal := func(size string) string { return decideResize(claim, resource.MustParse(size), nil).refused }
	claim.Status.AllocatedResourceStatuses = map[corev1.ResourceName]corev1.ClaimResourceStatus{
		corev1.ResourceStorage: corev1.PersistentVolumeClaimControllerResizeInfeasible,
	}
	require.Contains(t, refusal("2Gi"), "set storage.size back to 1Gi: ControllerResizeInfeasible")
	claim.Status.AllocatedResourceStatuses = nil
	for _, failure := range []corev1.PersistentVolumeClaimConditionType{
		corev1.PersistentVolumeClaimControllerResizeError, corev1.PersistentVolumeClaimNodeResizeError,
	} {
		claim.Status.Conditions = []corev1.PersistentVolumeClaimCondition{{Type: failure, Status: corev1.ConditionTrue, Message: "pool is full"}}
		require.Contains(t, refusal("2Gi"), "pool is full")
		require.Empty(t, refusal("1Gi"))
	}
}

func TestPodIsRestartedOnceForAPendingFileSystem(t *testing.T) {
	claim, pod := newTestClaim("2Gi", "1Gi"), newTestPod("demo-0")
	pod.CreationTimestamp = metav1.NewTime(noon.Add(-time.Hour))
	claim.Status.Conditions = []corev1.PersistentVolumeClaimCondition{{
		Type: corev1.PersistentVolumeClaimFileSystemResizePending, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(noon),
	}}
	require.False(t, needsRemount(claim, pod, noon.Add(time.Minute)), "the kubelet may still grow it")
	require.True(t, needsRemount(claim, pod, noon.Add(5*time.Minute)))
	pod.CreationTimestamp = metav1.NewTime(noon.Add(5 * time.Minute))
	require.False(t, needsRemount(claim, pod, noon.Add(time.Hour)))
}
