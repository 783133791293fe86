package objects

import (
	"crypto/sha256"
	"encoding/hex"
	"path"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// AnnotationIgnoreEarlierBackups set to "true" on a KVCluster removes the condition EarlierBackups.
const AnnotationIgnoreEarlierBackups = "ringkv.dev/ignore-earlier-backups"

// AnnotationTakeOver on a KVCluster that runs on copied volumes makes it replace its original. The value must be the KVCluster's UID, so
// that a copy does not inherit the request. The operator removes it once the nodes have it.
const AnnotationTakeOver = "ringkv.dev/take-over"

// BackupMounts is what pods mount to reach a backup location. It is empty if they need nothing, as with workload
// identity.
type BackupMounts struct {
	SecretName string // Secret with the bucket's credentials
	ClaimName  string // claim of a volume shared by all pods
	// AwaitRestore makes the nodes reply LOADING until they have a cluster map. It applies only to the location of a
	// restore.
	AwaitRestore bool
}

const awaitRestoreVariable = "RINGKV_AWAIT_RESTORE"

// MountsFor returns the mounts needed for a backup location.
func MountsFor(p *v1alpha1.BackupPlace) BackupMounts {
	return BackupMounts{SecretName: p.SecretName, ClaimName: p.VolumeClaimName}
}

// mountPoints describes where a pod mounts its BackupMounts. The path is passed in an environment variable, which older
// node versions ignore.
type mountPoints struct {
	credentials, volume string // volume names, also used as directory names
	variable            string
	readOnly            bool
}

var (
	backupMountPoints  = mountPoints{"backup-credentials", "backups", "RINGKV_BACKUP_CREDENTIALS", false}
	restoreMountPoints = mountPoints{"restore-credentials", "restore", "RINGKV_RESTORE_CREDENTIALS", true}
)

// mount adds the mounts to a pod. The Secret is optional, so the pod starts without it; the kubelet adds the files once
// it exists and keeps them up to date.
func (m BackupMounts) mount(spec *corev1ac.PodSpecApplyConfiguration, ctr *corev1ac.ContainerApplyConfiguration, d mountPoints) {
	if m.SecretName != "" {
		spec.WithVolumes(corev1ac.Volume().WithName(d.credentials).
			WithSecret(corev1ac.SecretVolumeSource().WithSecretName(m.SecretName).WithDefaultMode(0o440).WithOptional(true)))
		ctr.WithVolumeMounts(corev1ac.VolumeMount().WithName(d.credentials).WithMountPath("/" + d.credentials).WithReadOnly(true)).
			WithEnv(env(d.variable, "/"+d.credentials))
	}
	if m.ClaimName != "" {
		spec.WithVolumes(corev1ac.Volume().WithName(d.volume).
			WithPersistentVolumeClaim(corev1ac.PersistentVolumeClaimVolumeSource().WithClaimName(m.ClaimName)))
		ctr.WithVolumeMounts(corev1ac.VolumeMount().WithName(d.volume).WithMountPath("/" + d.volume).WithReadOnly(d.readOnly))
	}
	if m.AwaitRestore {
		ctr.WithEnv(env(awaitRestoreVariable, "true"))
	}
}

// BackupMountsOf returns the backup mounts in a StatefulSet's pod template.
func BackupMountsOf(set *appsv1.StatefulSet) BackupMounts {
	return mountsIn(&set.Spec.Template.Spec, backupMountPoints)
}

// BackupMountsOfPod returns the backup mounts of a pod.
func BackupMountsOfPod(pod *corev1.Pod) BackupMounts { return mountsIn(&pod.Spec, backupMountPoints) }

// RestoreMountsOf returns the restore mounts in a StatefulSet's pod template.
func RestoreMountsOf(set *appsv1.StatefulSet) BackupMounts {
	p := mountsIn(&set.Spec.Template.Spec, restoreMountPoints)
	p.AwaitRestore = slices.ContainsFunc(set.Spec.Template.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Env, func(v corev1.EnvVar) bool { return v.Name == awaitRestoreVariable })
	})
	return p
}

func mountsIn(spec *corev1.PodSpec, d mountPoints) (p BackupMounts) {
	for _, v := range spec.Volumes {
		switch {
		case v.Name == d.credentials && v.Secret != nil:
			p.SecretName = v.Secret.SecretName
		case v.Name == d.volume && v.PersistentVolumeClaim != nil:
			p.ClaimName = v.PersistentVolumeClaim.ClaimName
		}
	}
	return p
}

// BackupURL returns the URL of a backup location as the nodes see it: a file URL is made relative to the mounted
// volume.
func BackupURL(url string) string { return onVolume(url, backupMountPoints) }

// RestoreURL is like BackupURL, for the location of a restore.
func RestoreURL(url string) string { return onVolume(url, restoreMountPoints) }

func onVolume(url string, d mountPoints) string {
	dirName, ok := strings.CutPrefix(url, "file://")
	if !ok {
		return url
	}
	return "file://" + path.Join("/"+d.volume, path.Clean("/"+dirName)) // Clean keeps ".." from escaping the volume
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// BackupName returns the name of the KVBackup that the operator creates for a backup. Backup names need not be valid
// object names.
func BackupName(cluster, backup string) string {
	name := strings.Trim(notInNames.ReplaceAllString(strings.ToLower(backup), "-"), "-")
	if name != backup { // add a hash to avoid collisions
		sum := sha256.Sum256([]byte(backup))
		name = strings.TrimPrefix(name+"-"+hex.EncodeToString(sum[:3]), "-")
	}
	return cluster + "." + name // cluster names contain no dots
}

// Backup returns the KVBackup for a backup that has none. It has no owner, because backups outlive their KVCluster.
func Backup(c *v1alpha1.KVCluster, backup string) *v1alpha1.KVBackup {
	return &v1alpha1.KVBackup{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: c.Namespace, Name: BackupName(c.Name, backup),
			Labels:      map[string]string{LabelName: AppName, LabelInstance: c.Name, LabelComponent: "backup", LabelManagedBy: Manager},
			Annotations: NoPrune(),
		},
		Spec: v1alpha1.KVBackupSpec{Cluster: c.Name, Backup: backup},
	}
}

// AnnotationVerify on a KVBackup requests a full verification of its backup. The operator removes it once verification starts. If the
// request is refused, it sets the value to VerifyRefused and the reason.
const AnnotationVerify = "ringkv.dev/verify"

// VerifyRefused is the prefix of a refusal in AnnotationVerify.
const VerifyRefused = "refused: "
