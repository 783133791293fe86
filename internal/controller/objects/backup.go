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

// Place is what pods have mounted to reach the place of backups. It is empty if they need
// nothing: the bucket knows them by their identity.
type Place struct {
	SecretName string // with the credentials of a bucket
	ClaimName  string // of a volume that all pods share
	// Awaited makes the nodes answer LOADING until they have a cluster map. It is only for the location of a restore.
	Awaited bool
}

const awaitRestoreVariable = "RINGKV_AWAIT_RESTORE"

// PlaceOf is what pods need for a place.
func PlaceOf(p *v1alpha1.BackupPlace) Place {
	return Place{SecretName: p.SecretName, ClaimName: p.VolumeClaimName}
}

// door is where pods have the things of a Place. Older builds of the node know nothing of
// it, so they are told by the environment.
type door struct {
	credentials, volume string // names of volumes, and of the folders where they are
	variable            string
	readOnly            bool
}

var (
	backupDoor  = door{"backup-credentials", "backups", "RINGKV_BACKUP_CREDENTIALS", false}
	restoreDoor = door{"restore-credentials", "restore", "RINGKV_RESTORE_CREDENTIALS", true}
)

// mount gives a pod what it needs for a place. It starts without the Secret, too: the kubelet
// brings the files when there is one, and keeps them up to date.
func (p Place) mount(spec *corev1ac.PodSpecApplyConfiguration, ctr *corev1ac.ContainerApplyConfiguration, d door) {
	if p.SecretName != "" {
		spec.WithVolumes(corev1ac.Volume().WithName(d.credentials).
			WithSecret(corev1ac.SecretVolumeSource().WithSecretName(p.SecretName).WithDefaultMode(0o440).WithOptional(true)))
		ctr.WithVolumeMounts(corev1ac.VolumeMount().WithName(d.credentials).WithMountPath("/" + d.credentials).WithReadOnly(true)).
			WithEnv(env(d.variable, "/"+d.credentials))
	}
	if p.ClaimName != "" {
		spec.WithVolumes(corev1ac.Volume().WithName(d.volume).
			WithPersistentVolumeClaim(corev1ac.PersistentVolumeClaimVolumeSource().WithClaimName(p.ClaimName)))
		ctr.WithVolumeMounts(corev1ac.VolumeMount().WithName(d.volume).WithMountPath("/" + d.volume).WithReadOnly(d.readOnly))
	}
	if p.Awaited {
		ctr.WithEnv(env(awaitRestoreVariable, "true"))
	}
}

// BackupOf returns what the pods of a StatefulSet have for their backups.
func BackupOf(set *appsv1.StatefulSet) Place { return placeIn(&set.Spec.Template.Spec, backupDoor) }

// BackupOfPod returns what a pod has for its backups.
func BackupOfPod(pod *corev1.Pod) Place { return placeIn(&pod.Spec, backupDoor) }

// RestoreOf returns what the pods of a StatefulSet have for what they began with.
func RestoreOf(set *appsv1.StatefulSet) Place {
	p := placeIn(&set.Spec.Template.Spec, restoreDoor)
	p.Awaited = slices.ContainsFunc(set.Spec.Template.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Env, func(v corev1.EnvVar) bool { return v.Name == awaitRestoreVariable })
	})
	return p
}

func placeIn(spec *corev1.PodSpec, d door) (p Place) {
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

// BackupURL is the URL of a place as the nodes see it: folders are on a volume of theirs.
func BackupURL(url string) string { return onVolume(url, backupDoor) }

// RestoreURL is the same for what a cluster begins with.
func RestoreURL(url string) string { return onVolume(url, restoreDoor) }

func onVolume(url string, d door) string {
	folder, ok := strings.CutPrefix(url, "file://")
	if !ok {
		return url
	}
	return "file://" + path.Join("/"+d.volume, path.Clean("/"+folder)) // no .. leads out of it
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// BackupName is the KVBackup of a backup that nobody made one for. Backups may have names that
// objects cannot have.
func BackupName(cluster, backup string) string {
	name := strings.Trim(notInNames.ReplaceAllString(strings.ToLower(backup), "-"), "-")
	if name != backup { // another one could get the same name
		sum := sha256.Sum256([]byte(backup))
		name = strings.TrimPrefix(name+"-"+hex.EncodeToString(sum[:3]), "-")
	}
	return cluster + "." + name // no cluster has a dot in its name
}

// Backup is the KVBackup of a backup that nobody made one for. It has no owner: backups outlive
// their KVCluster.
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
