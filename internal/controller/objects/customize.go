package objects

import (
	corev1 "k8s.io/api/core/v1"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// nonRootID is the user and group ID that nodes run as by default.
const nonRootID = 65532

// podSecurityContext returns spec.pod.securityContext or the default. If assignedIDs is true, the default leaves the user and
// groups to the platform's admission controller.
func podSecurityContext(custom *corev1.PodSecurityContext, assignedIDs bool) *corev1ac.PodSecurityContextApplyConfiguration {
	if custom != nil {
		return convert[corev1ac.PodSecurityContextApplyConfiguration](custom)
	}
	context := corev1ac.PodSecurityContext().
		WithRunAsNonRoot(true).
		WithFSGroupChangePolicy(corev1.FSGroupChangeOnRootMismatch).
		WithSeccompProfile(corev1ac.SeccompProfile().WithType(corev1.SeccompProfileTypeRuntimeDefault))
	if assignedIDs {
		return context
	}
	return context.WithRunAsUser(nonRootID).WithRunAsGroup(nonRootID).WithFSGroup(nonRootID)
}

// RunsAsDefaultUser reports whether a pod runs as the operator's default user.
func RunsAsDefaultUser(pod *corev1.PodSpec) bool {
	context := pod.SecurityContext
	return context != nil && context.RunAsUser != nil && *context.RunAsUser == nonRootID
}

// customize applies the rest of spec.pod to a pod and its kvnode container, which has not been added to it yet.
func customize(spec *corev1ac.PodSpecApplyConfiguration, ctr *corev1ac.ContainerApplyConfiguration, custom *v1alpha1.PodSpec) {
	if custom.ContainerSecurityContext != nil {
		ctr.WithSecurityContext(convert[corev1ac.SecurityContextApplyConfiguration](custom.ContainerSecurityContext))
	}
	ctr.WithEnv(convertAll[corev1ac.EnvVarApplyConfiguration](custom.Env)...).
		WithEnvFrom(convertAll[corev1ac.EnvFromSourceApplyConfiguration](custom.EnvFrom)...).
		WithVolumeMounts(convertAll[corev1ac.VolumeMountApplyConfiguration](custom.VolumeMounts)...)
	spec.WithVolumes(convertAll[corev1ac.VolumeApplyConfiguration](custom.Volumes)...).
		WithInitContainers(convertAll[corev1ac.ContainerApplyConfiguration](custom.InitContainers)...).
		WithContainers(convertAll[corev1ac.ContainerApplyConfiguration](custom.Sidecars)...)
}
