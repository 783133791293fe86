package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// BackupPlace is where backups are kept.
//
// +kubebuilder:validation:XValidation:rule="self.url.matches('^(s3://[a-z0-9][-a-z0-9.]{1,61}[a-z0-9](/[^?#]*)?|file:///[^?#]*)$')",message="url must be s3://BUCKET or s3://BUCKET/FOLDER, or file:///FOLDER for a folder on the volume that volumeClaimName names"
// +kubebuilder:validation:XValidation:rule="self.url.startsWith('file:') == has(self.volumeClaimName)",message="url file:///FOLDER and volumeClaimName go together: the folder is on that volume, which all pods mount"
// +kubebuilder:validation:XValidation:rule="!self.url.startsWith('file:') || (!has(self.endpoint) && !has(self.region) && !has(self.secretName))",message="endpoint, region and secretName are for url s3://BUCKET only"
type BackupPlace struct {
	// s3://BUCKET or s3://BUCKET/FOLDER for Amazon S3 and stores like it, or file:///FOLDER for a
	// folder on the volume that volumeClaimName names. Several clusters may share a place.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +required
	URL string `json:"url"`

	// Address of the store, such as https://s3.example.com. If not set, it is that of Amazon S3.
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:XValidation:rule="self.matches('^https?://[^/?# ]+/?$')",message="endpoint must be an address such as https://s3.example.com, without the bucket"
	// +optional
	Endpoint string `json:"endpoint,omitempty"`

	// Region of the bucket, if the store has regions and does not tell which.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Region string `json:"region,omitempty"`

	// Name of the Secret with the credentials, in the namespace of the KVCluster. Its keys are
	// AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. The nodes take up new credentials in the same
	// Secret without a restart, within two minutes. Another name replaces the pods one at a time.
	// If not set, the pods' own identity counts: see serviceAccountAnnotations.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	SecretName string `json:"secretName,omitempty"`

	// Name of a PersistentVolumeClaim that all pods can mount at the same time (ReadWriteMany), in
	// the namespace of the KVCluster. Only with url file:///FOLDER. Another name replaces the pods
	// one at a time.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	VolumeClaimName string `json:"volumeClaimName,omitempty"`
}

// BackupSpec says where the backups of the cluster go, and when they are made.
type BackupSpec struct {
	BackupPlace `json:",inline"`

	// When a backup is made: minute, hour, day, month and weekday as in cron, in UTC. An empty
	// text means that backups are only made when somebody asks for one, with a KVBackup or with
	// `kubectl kv backup now`.
	// +kubebuilder:default="0 3 * * *"
	// +kubebuilder:validation:MaxLength=100
	// +kubebuilder:validation:XValidation:rule="self == '' || self.matches('^[^ ]+( [^ ]+){4}$')",message="schedule must have five fields with one space between them: minute, hour, day, month, weekday, such as 0 3 * * * (there are no seconds, and no words such as @daily)"
	// +kubebuilder:validation:XValidation:rule="self.split(' ').size() != 5 || [0, 1, 2, 3, 4].all(i, self.split(' ')[i].matches('^(([*]|N(-N)?)(/[1-9][0-9]*)?(,|$))+$'.replace('N', ['[0-5]?[0-9]', '([01]?[0-9]|2[0-3])', '(0?[1-9]|[12][0-9]|3[01])', '(0?[1-9]|1[0-2]|[A-Za-z]{3})', '([0-6]|[A-Za-z]{3})'][i])))",message="schedule has a value that cannot be: minute is 0-59, hour 0-23, day 1-31, month 1-12 or JAN-DEC, weekday 0-6 or SUN-SAT (0 is Sunday)"
	// +optional
	Schedule *string `json:"schedule,omitempty"`

	// How long backups are kept.
	// +kubebuilder:default={}
	// +optional
	Keep BackupKeepSpec `json:"keep,omitzero"`

	// Archives the log between backups as well, so that the cluster can be restored to any second.
	// An empty field (log: {}) is enough. Without it, a restore goes back to a backup.
	// +optional
	Log *BackupLogSpec `json:"log,omitempty"`

	// How often the newest backup is read back whole, to see that it can be restored.
	// +kubebuilder:default=Weekly
	// +optional
	Verify BackupVerify `json:"verify,omitempty"`

	// How the store encrypts what it keeps.
	// +optional
	Encryption BackupEncryptionSpec `json:"encryption,omitzero"`

	// Set to true to have one more backup made before the volumes are deleted with the KVCluster
	// (storage.whenDeleted: Delete). What clients write after it began is lost, so stop them
	// first. If it cannot be made within ten minutes, the KVCluster goes and the volumes stay.
	// +optional
	Final bool `json:"final,omitempty"`
}

// BackupKeepSpec says how long backups are kept.
type BackupKeepSpec struct {
	// A backup is deleted when it is older than this many days; 0 means never.
	// +kubebuilder:default=14
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=36500
	// +optional
	Days *int32 `json:"days,omitempty"`

	// Number of good backups that are kept in any case, however old they are.
	// +kubebuilder:default=3
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000
	// +optional
	AtLeast int32 `json:"atLeast,omitempty"`
}

// BackupLogSpec says how the log between backups is archived.
type BackupLogSpec struct {
	// How often each node archives what was written. If everything is lost at once, so is what was
	// written since then. Each time is an upload, which stores charge for.
	// +kubebuilder:default="10s"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('2s') && duration(self) <= duration('1h')",message="log.every must be from 2s to 1h"
	// +optional
	Every metav1.Duration `json:"every,omitzero"`
}

// BackupEncryptionSpec says how the store encrypts what it keeps.
type BackupEncryptionSpec struct {
	// Key of the store's key management, such as alias/backups. If not set, it is as the bucket
	// says.
	// +kubebuilder:validation:MaxLength=2048
	// +optional
	KMSKey string `json:"kmsKey,omitempty"`
}

// BackupVerify is how often backups are read back.
//
// +kubebuilder:validation:Enum=Never;Daily;Weekly;Monthly
type BackupVerify string

// How often backups are read back.
const (
	VerifyNever   BackupVerify = "Never"
	VerifyDaily   BackupVerify = "Daily"
	VerifyWeekly  BackupVerify = "Weekly"
	VerifyMonthly BackupVerify = "Monthly"
)

// RestoreSpec says what a new cluster begins with.
//
// +kubebuilder:validation:XValidation:rule="!has(self.ifNoBackup) || self.ifNoBackup != 'StartEmpty' || (!has(self.backup) && !has(self.time))",message="ifNoBackup: StartEmpty restores the newest state, if there is one: remove it, or remove backup and time"
type RestoreSpec struct {
	BackupPlace `json:",inline"`

	// Cluster whose backups are restored: NAME or NAMESPACE/NAME of its KVCluster, or its cluster
	// ID. Required if the location has backups of several clusters; status.restore.candidates then
	// lists them. With ifNoBackup: StartEmpty the default is this KVCluster's namespace and name.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	Cluster string `json:"cluster,omitempty"`

	// What happens if the location has no backup of that cluster.
	// Wait (the default): the cluster does not start, and the condition Degraded says why.
	// StartEmpty: it starts empty, so that one manifest serves for the first installation and for
	// recovery. It still waits if the location cannot be read. Retained volumes take precedence
	// over backups. This is the only form of spec.restore that can be added to a running cluster.
	// +kubebuilder:validation:Enum=Wait;StartEmpty
	// +optional
	IfNoBackup IfNoBackup `json:"ifNoBackup,omitempty"`

	// Name of the backup. If several clusters in the place have one of this name, write
	// CLUSTERID/NAME. If not set, it is the newest.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	Backup string `json:"backup,omitempty"`

	// Moment to go back to, such as 2026-12-21T14:03:00Z. If not set, it is that of the backup.
	// +optional
	Time *metav1.Time `json:"time,omitempty"`

	// What becomes of keys that expire.
	// Keep: at the same moment as they would have. Those whose time is over do not come back.
	// Shift: they live on for as long as they had left then.
	// +kubebuilder:default=Keep
	// +kubebuilder:validation:Enum=Keep;Shift
	// +optional
	Expiry RestoreExpiry `json:"expiry,omitempty"`
}

// IfNoBackup says what a restore does if there is no backup.
type IfNoBackup string

// What a restore does if there is no backup.
const (
	IfNoBackupWait       IfNoBackup = "Wait"
	IfNoBackupStartEmpty IfNoBackup = "StartEmpty"
)

// RestoreExpiry says what becomes of keys that expire.
type RestoreExpiry string

// What becomes of keys that expire.
const (
	ExpiryKeep  RestoreExpiry = "Keep"
	ExpiryShift RestoreExpiry = "Shift"
)

// BackupStatus tells of the backups in their place.
type BackupStatus struct {
	// Moment that the newest whole backup is of.
	// +optional
	Last *metav1.Time `json:"last,omitempty"`

	// When the next one is made.
	// +optional
	Next *metav1.Time `json:"next,omitempty"`

	// When a backup was last read back whole.
	// +optional
	Verified *metav1.Time `json:"verified,omitempty"`

	// Number of whole backups.
	// +optional
	Count int32 `json:"count"`

	// Size of all backups in their place, in bytes.
	// +optional
	StoredBytes int64 `json:"storedBytes"`
}

// RestoreStatus tells what the cluster began with.
type RestoreStatus struct {
	// The backup, as CLUSTERID/NAME.
	// +optional
	Backup string `json:"backup,omitempty"`

	// NAMESPACE/NAME of the KVCluster that made the backup, if the backup records it.
	// +optional
	Cluster string `json:"cluster,omitempty"`

	// Fields of the spec that differed from that KVCluster's when the restore began.
	// +listType=atomic
	// +optional
	ChangedSettings []string `json:"changedSettings,omitempty"`

	// Clusters that have backups in the location, the most recent first, while the restore waits
	// because spec.restore selects none of them or several.
	// +listType=atomic
	// +optional
	Candidates []BackupSource `json:"candidates,omitempty"`

	// Moment that the data is of.
	// +optional
	Time *metav1.Time `json:"time,omitempty"`

	// Percentage that the nodes have read. Clients are served when all of them have all of it.
	// +optional
	Percent int32 `json:"percent"`

	// When the nodes will have all of it if they continue at the present speed.
	// +optional
	ETA *metav1.Time `json:"eta,omitempty"`
}

// BackupSource is a cluster that has backups in a location.
type BackupSource struct {
	// ID of the cluster, for spec.restore.cluster.
	// +required
	ClusterID string `json:"clusterID"`

	// NAMESPACE/NAME of its KVCluster. Backups of earlier releases do not record it.
	// +optional
	Name string `json:"name,omitempty"`

	// ID of the cluster that this one was restored from.
	// +optional
	RestoredFrom string `json:"restoredFrom,omitempty"`

	// Number of complete backups.
	// +optional
	Backups int32 `json:"backups"`

	// Number of keys in the newest backup.
	// +optional
	Keys int64 `json:"keys"`

	// Latest time that can be restored.
	// +optional
	RestorableUntil *metav1.Time `json:"restorableUntil,omitempty"`
}

// ConditionEarlierBackups is True if the cluster started empty although its backup location has backups
// of a possible predecessor. Otherwise a KVCluster does not have it.
const ConditionEarlierBackups = "EarlierBackups"

// ConditionBackedUp is True while the cluster could be restored as spec.backup asks, by what is in
// the place of the backups. A KVCluster without spec.backup does not have it.
const ConditionBackedUp = "BackedUp"
