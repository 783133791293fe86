package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
)

// PodSpec customizes the pods. Changes trigger a rolling restart.
type PodSpec struct {
	// Security context of the pods. It replaces the default, which runs as user and group 65532, or
	// on OpenShift as the user that the platform assigns. Set fsGroup unless the platform does: the
	// nodes access their volumes and Secrets through that group.
	// +optional
	SecurityContext *corev1.PodSecurityContext `json:"securityContext,omitempty"`

	// Security context of the kvnode container. It replaces the default, which has a read-only root
	// file system, no capabilities and no privilege escalation.
	// +optional
	ContainerSecurityContext *corev1.SecurityContext `json:"containerSecurityContext,omitempty"`

	// Additional environment variables of the kvnode container, such as GOGC, HTTPS_PROXY, or
	// RINGKV_MAX_CONNECTIONS for the flag --max-connections.
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:XValidation:rule="self.all(e, !e.name.startsWith('RINGKV_PEER_') && !e.name.startsWith('RINGKV_SENTINEL_') && !(e.name in ['POD_NAME', 'RINGKV_REQUIRE_PEER_TLS', 'RINGKV_PROTECTED_MODE', 'RINGKV_METRICS_LOGIN', 'RINGKV_AWAIT_RESTORE', 'RINGKV_BACKUP_CREDENTIALS', 'RINGKV_RESTORE_CREDENTIALS', 'RINGKV_OTLP_ENDPOINT', 'RINGKV_SINGLE_NODE']))",message="pod.env must not set POD_NAME, RINGKV_SINGLE_NODE, or the variables that the operator derives from peerTLS, access, sentinel, backup, restore and otlpEndpoint: set those fields instead"
	// +listType=map
	// +listMapKey=name
	// +optional
	Env []corev1.EnvVar `json:"env,omitempty"`

	// ConfigMaps and Secrets whose keys become environment variables of the kvnode container.
	// +kubebuilder:validation:MaxItems=32
	// +listType=atomic
	// +optional
	EnvFrom []corev1.EnvFromSource `json:"envFrom,omitempty"`

	// Additional volumes of the pods.
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:XValidation:rule="self.all(v, !(v.name in ['data', 'tls', 'peer-tls', 'backups', 'backup-credentials', 'restore', 'restore-credentials', 'follow-credentials', 'follow-login']))",message="pod.volumes must not be named data, tls, peer-tls, backups, backup-credentials, restore, restore-credentials, follow-credentials or follow-login: the operator uses these names"
	// +listType=map
	// +listMapKey=name
	// +optional
	Volumes []corev1.Volume `json:"volumes,omitempty"`

	// Additional volume mounts of the kvnode container.
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:XValidation:rule="self.all(m, !m.mountPath.startsWith('/data/') && !(m.mountPath in ['/', '/data', '/tls', '/peer-tls', '/backups', '/backup-credentials', '/follow-credentials', '/follow-login', '/restore', '/restore-credentials']))",message="pod.volumeMounts must not use /, /data, /tls, /peer-tls, /backups, /backup-credentials, /restore, /restore-credentials, /follow-credentials or /follow-login: the operator uses these paths"
	// +listType=map
	// +listMapKey=mountPath
	// +optional
	VolumeMounts []corev1.VolumeMount `json:"volumeMounts,omitempty"`

	// Containers that run before kvnode starts. They can mount the node's volume, which is named data.
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:XValidation:rule="self.all(c, c.name != 'kvnode' && has(c.image))",message="each of pod.initContainers needs an image, and a name other than kvnode"
	// +listType=map
	// +listMapKey=name
	// +optional
	InitContainers []corev1.Container `json:"initContainers,omitempty"`

	// Containers that run next to kvnode. A pod is ready only while its sidecars are.
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:XValidation:rule="self.all(c, c.name != 'kvnode' && has(c.image))",message="each of pod.sidecars needs an image, and a name other than kvnode"
	// +listType=map
	// +listMapKey=name
	// +optional
	Sidecars []corev1.Container `json:"sidecars,omitempty"`
}

// Metadata holds additional labels and annotations for objects that the operator creates. Changes
// take effect immediately, without a restart.
type Metadata struct {
	// Additional labels.
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, !k.startsWith('ringkv.dev/') && !(k in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))",message="labels must not contain ringkv.dev/* or the app.kubernetes.io labels name, instance, component and managed-by: the operator sets them"
	// +optional
	Labels map[string]string `json:"labels,omitempty"`

	// Additional annotations.
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, !k.startsWith('ringkv.dev/'))",message="annotations must not contain ringkv.dev/*: the operator uses these annotations"
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`
}
