package objects

import (
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// LabelRole is on the pods of a cluster that has or is a standby. Its value is status.standby.role, so a Service can select the
// primary.
const LabelRole = "ringkv.dev/role"

// Follow converts spec.follow, which may be nil.
func Follow(f *v1alpha1.FollowSpec) cluster.Follow {
	if f == nil {
		return cluster.Follow{}
	}
	return cluster.Follow{Location: cluster.BackupLocation{URL: f.URL, Endpoint: f.Endpoint, Region: f.Region}, Address: f.Address}
}

// mountFollow mounts the Secrets of spec.follow, which may be nil.
func mountFollow(f *v1alpha1.FollowSpec, spec *corev1ac.PodSpecApplyConfiguration, ctr *corev1ac.ContainerApplyConfiguration) {
	if f != nil {
		BackupMounts{SecretName: f.SecretName}.mount(spec, ctr,
			mountPoints{credentials: "follow-credentials", variable: "RINGKV_FOLLOW_CREDENTIALS"})
		BackupMounts{SecretName: f.LoginSecretName}.mount(spec, ctr, mountPoints{credentials: "follow-login", variable: "RINGKV_FOLLOW_LOGIN"})
	}
}
