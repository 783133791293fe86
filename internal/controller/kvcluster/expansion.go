package kvcluster

import (
	"cmp"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// fileSystemGrace is how long a kubelet may take to grow a mounted file system. It looks for such work about once a minute.
	fileSystemGrace = 3 * time.Minute
	// expansionTimeout is how long volumes may be expanding without a known cause before that is reported.
	expansionTimeout = 15 * time.Minute
)

// expansionFailure returns what Kubernetes says about a failed expansion, without the claim's name, or "".
func expansionFailure(claim *corev1.PersistentVolumeClaim) string {
	cause := ""
	switch status := claim.Status.AllocatedResourceStatuses[corev1.ResourceStorage]; status {
	case corev1.PersistentVolumeClaimControllerResizeInfeasible, corev1.PersistentVolumeClaimNodeResizeInfeasible:
		cause = string(status)
	default:
	}
	failure := cmp.Or(claimCondition(claim, corev1.PersistentVolumeClaimControllerResizeError),
		claimCondition(claim, corev1.PersistentVolumeClaimNodeResizeError))
	if failure != nil {
		cause = cmp.Or(failure.Message, string(failure.Type))
	}
	if cause == "" {
		return ""
	}
	return fmt.Sprintf("the expansion has failed; fix the cause, or set storage.size back to %s: %s", claim.Status.Capacity.Storage(), cause)
}

// needsRemount reports whether a volume has grown, but its driver grows the file system only when it is mounted. A pod that was created
// since then has had that chance, so none is restarted twice. pod may be nil.
func needsRemount(claim *corev1.PersistentVolumeClaim, pod *corev1.Pod, now time.Time) bool {
	pending := claimCondition(claim, corev1.PersistentVolumeClaimFileSystemResizePending)
	return pending != nil && pod != nil && pod.CreationTimestamp.Before(&pending.LastTransitionTime) &&
		now.Sub(pending.LastTransitionTime.Time) > fileSystemGrace
}

// claimCondition returns a condition of a claim if it is True, or else nil.
func claimCondition(
	claim *corev1.PersistentVolumeClaim, conditionType corev1.PersistentVolumeClaimConditionType,
) *corev1.PersistentVolumeClaimCondition {
	for i, c := range claim.Status.Conditions {
		if c.Type == conditionType && c.Status == corev1.ConditionTrue {
			return &claim.Status.Conditions[i]
		}
	}
	return nil
}
