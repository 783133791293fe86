package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// BackupPlace is a backup location.
//
// +kubebuilder:validation:XValidation:rule="self.url.matches('^((s3://[a-z0-9][-a-z0-9.]{1,61}|gs://[a-z0-9][-a-z0-9._]{1,220}|azblob://[a-z0-9][-a-z0-9]{1,61})[a-z0-9](/[^?#]*)?|file:///[^?#]*)$')",message="url must be s3://BUCKET, gs://BUCKET or azblob://CONTAINER, with an optional /PREFIX, or file:///PATH for a directory on the volume named by volumeClaimName"
// +kubebuilder:validation:XValidation:rule="self.url.startsWith('file:') == has(self.volumeClaimName)",message="a file:// url and volumeClaimName must be set together: the directory is on that volume, which all pods mount"
// +kubebuilder:validation:XValidation:rule="!self.url.startsWith('file:') || (!has(self.endpoint) && !has(self.region) && !has(self.secretName))",message="endpoint, region and secretName do not apply to a file:// url"
type BackupPlace struct {
	// Backup location: s3://BUCKET for Amazon S3 and compatible object stores, gs://BUCKET for Google
	// Cloud Storage or azblob://CONTAINER for Azure Blob Storage, each with an optional /PREFIX, or
	// file:///PATH for a directory on the volume named by volumeClaimName. Several clusters can share a
	// location.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +required
	URL string `json:"url"`

	// Endpoint of the object store, such as https://s3.example.com or
	// https://ACCOUNT.blob.core.windows.net. Omit it for Amazon S3 and Google Cloud Storage.
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:XValidation:rule="self.matches('^https?://[^/?# ]+/?$')",message="endpoint must be a URL such as https://s3.example.com, without the bucket"
	// +optional
	Endpoint string `json:"endpoint,omitempty"`

	// Region of an S3 bucket. Set it only if automatic detection fails.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Region string `json:"region,omitempty"`

	// Name of a Secret in the KVCluster's namespace with the credentials: the keys AWS_ACCESS_KEY_ID
	// and AWS_SECRET_ACCESS_KEY for S3, a service account's key.json for Google, or AZURE_STORAGE_KEY
	// for Azure. The nodes reload updated credentials within two minutes, without a restart. Changing
	// the name triggers a rolling restart. If unset, the pods use their workload identity; see
	// serviceAccountAnnotations.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	SecretName string `json:"secretName,omitempty"`

	// Name of a ReadWriteMany PersistentVolumeClaim in the KVCluster's namespace, which all pods
	// mount. Required for a file:// URL, and not allowed otherwise. Changing it triggers a rolling
	// restart.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	VolumeClaimName string `json:"volumeClaimName,omitempty"`
}

// BackupSpec configures the location, schedule and retention of backups.
type BackupSpec struct {
	BackupPlace `json:",inline"`

	// Backup schedule in cron format (minute, hour, day of month, month, day of week), in UTC. An
	// empty string disables scheduled backups. You can still take one by creating a KVBackup or
	// running `kubectl kv backup now`.
	// +kubebuilder:default="0 3 * * *"
	// +kubebuilder:validation:MaxLength=100
	// +kubebuilder:validation:XValidation:rule="self == '' || self.matches('^[^ ]+( [^ ]+){4}$')",message="schedule must have five fields separated by single spaces (minute, hour, day, month, weekday), such as 0 3 * * *; seconds and macros such as @daily are not supported"
	// +kubebuilder:validation:XValidation:rule="self.split(' ').size() != 5 || [0, 1, 2, 3, 4].all(i, self.split(' ')[i].matches('^(([*]|N(-N)?)(/[1-9][0-9]*)?(,|$))+$'.replace('N', ['[0-5]?[0-9]', '([01]?[0-9]|2[0-3])', '(0?[1-9]|[12][0-9]|3[01])', '(0?[1-9]|1[0-2]|[A-Za-z]{3})', '([0-6]|[A-Za-z]{3})'][i])))",message="schedule has an invalid value: use minute 0-59, hour 0-23, day 1-31, month 1-12 or JAN-DEC, weekday 0-6 or SUN-SAT (0 is Sunday)"
	// +optional
	Schedule *string `json:"schedule,omitempty"`

	// Retention policy for backups.
	// +kubebuilder:default={}
	// +optional
	Keep BackupKeepSpec `json:"keep,omitzero"`

	// Log archiving, for point-in-time recovery. It is on unless you set `log: {disabled: true}`.
	// +optional
	Log *BackupLogSpec `json:"log,omitempty"`

	// How often to read the latest backup in full, to verify that it can be restored.
	// +kubebuilder:default=Weekly
	// +optional
	Verify BackupVerify `json:"verify,omitempty"`

	// Server-side encryption settings for the object store.
	// +optional
	Encryption BackupEncryptionSpec `json:"encryption,omitzero"`

	// If true, a final backup is taken before the volumes are deleted with the KVCluster
	// (storage.whenDeleted: Delete). Writes made after this backup starts are lost, so stop your
	// clients first. If the backup does not complete within ten minutes, the KVCluster is deleted but
	// the volumes are kept.
	// +optional
	Final bool `json:"final,omitempty"`
}

// BackupKeepSpec is the retention policy for backups.
type BackupKeepSpec struct {
	// Number of days after which a backup is deleted. 0 keeps backups forever.
	// +kubebuilder:default=14
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=36500
	// +optional
	Days *int32 `json:"days,omitempty"`

	// Minimum number of good backups to keep, regardless of their age.
	// +kubebuilder:default=3
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000
	// +optional
	AtLeast int32 `json:"atLeast,omitempty"`
}

// BackupLogSpec configures log archiving.
type BackupLogSpec struct {
	// Interval at which each node uploads its recent writes. If the whole cluster is lost, writes
	// since the last upload are lost with it. A shorter interval means more requests, which object
	// stores charge for.
	// +kubebuilder:default="10s"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('2s') && duration(self) <= duration('1h')",message="log.every must be between 2s and 1h"
	// +optional
	Every metav1.Duration `json:"every,omitzero"`

	// If true, the log is not archived. You can then restore only to the time of a backup.
	// +optional
	Disabled bool `json:"disabled,omitempty"`
}

// BackupEncryptionSpec configures server-side encryption in the object store.
type BackupEncryptionSpec struct {
	// KMS key to encrypt backups with, such as alias/backups, or on Azure an encryption scope. If
	// unset, the bucket's default encryption applies.
	// +kubebuilder:validation:MaxLength=2048
	// +optional
	KMSKey string `json:"kmsKey,omitempty"`
}

// BackupVerify is how often backups are verified.
//
// +kubebuilder:validation:Enum=Never;Daily;Weekly;Monthly
type BackupVerify string

// The verification intervals.
const (
	VerifyNever   BackupVerify = "Never"
	VerifyDaily   BackupVerify = "Daily"
	VerifyWeekly  BackupVerify = "Weekly"
	VerifyMonthly BackupVerify = "Monthly"
)

// RestoreSpec selects the backup that a new cluster is restored from.
//
// +kubebuilder:validation:XValidation:rule="!has(self.ifNoBackup) || self.ifNoBackup != 'StartEmpty' || (!has(self.backup) && !has(self.time))",message="ifNoBackup: StartEmpty always restores the latest state and cannot be combined with backup or time: remove ifNoBackup, or remove backup and time"
type RestoreSpec struct {
	BackupPlace `json:",inline"`

	// Source cluster: the NAME or NAMESPACE/NAME of its KVCluster, or its cluster ID. Required if the
	// location has backups of several clusters, which status.restore.candidates then lists. With
	// ifNoBackup: StartEmpty, it defaults to this KVCluster's namespace and name.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	Cluster string `json:"cluster,omitempty"`

	// What to do if the location has no backup of the source cluster.
	// Wait (default): the cluster does not start, and the Degraded condition gives the reason.
	// StartEmpty: the cluster starts empty, so that one manifest works for both installation and
	// recovery. It still waits if the location is unreadable, and retained volumes take precedence
	// over backups. This is the only form of spec.restore that can be added to a running cluster.
	// +kubebuilder:validation:Enum=Wait;StartEmpty
	// +optional
	IfNoBackup IfNoBackup `json:"ifNoBackup,omitempty"`

	// Name of the backup to restore. Use CLUSTERID/NAME if several clusters in the location have a
	// backup with this name. Defaults to the latest backup.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	Backup string `json:"backup,omitempty"`

	// Target time for point-in-time recovery, such as 2026-12-21T14:03:00Z. If unset, the cluster is
	// restored to the latest restorable time or, if `backup` is set, to the time of that backup.
	// +optional
	Time *metav1.Time `json:"time,omitempty"`

	// How to restore keys that have a TTL.
	// Keep: keys keep their original expiry time. Keys that have expired since are not restored.
	// Shift: keys get the TTL that they had remaining at the restored point in time.
	// +kubebuilder:default=Keep
	// +kubebuilder:validation:Enum=Keep;Shift
	// +optional
	Expiry RestoreExpiry `json:"expiry,omitempty"`

	// If true, the cluster gets the users and passwords of the restored point in time, including any
	// that were revoked later. By default, it gets the latest ones.
	// +optional
	OldUsers bool `json:"oldUsers,omitempty"`
}

// IfNoBackup determines what a restore does if there is no backup.
type IfNoBackup string

// The policies for a missing backup.
const (
	IfNoBackupWait       IfNoBackup = "Wait"
	IfNoBackupStartEmpty IfNoBackup = "StartEmpty"
)

// RestoreExpiry determines how a restore treats keys that have a TTL.
type RestoreExpiry string

// The expiry policies.
const (
	ExpiryKeep  RestoreExpiry = "Keep"
	ExpiryShift RestoreExpiry = "Shift"
)

// BackupStatus summarizes the cluster's backups.
type BackupStatus struct {
	// Snapshot time of the latest complete backup.
	// +optional
	Last *metav1.Time `json:"last,omitempty"`

	// Time of the next scheduled backup.
	// +optional
	Next *metav1.Time `json:"next,omitempty"`

	// Time when a backup was last verified.
	// +optional
	Verified *metav1.Time `json:"verified,omitempty"`

	// Number of complete backups.
	// +optional
	Count int32 `json:"count"`

	// Storage used by all backups, in bytes.
	// +optional
	StoredBytes int64 `json:"storedBytes"`
}

// RestoreStatus reports the source and progress of a restore.
type RestoreStatus struct {
	// Source backup, as CLUSTERID/NAME.
	// +optional
	Backup string `json:"backup,omitempty"`

	// NAMESPACE/NAME of the source KVCluster, if the backup records it.
	// +optional
	Cluster string `json:"cluster,omitempty"`

	// Spec fields that differed from those of the source KVCluster when the restore started.
	// +listType=atomic
	// +optional
	ChangedSettings []string `json:"changedSettings,omitempty"`

	// Clusters that have backups in the location, most recent first. Set only while the restore is
	// waiting because spec.restore does not select exactly one of them.
	// +listType=atomic
	// +optional
	Candidates []BackupSource `json:"candidates,omitempty"`

	// Point in time that the data is restored to.
	// +optional
	Time *metav1.Time `json:"time,omitempty"`

	// Percentage of the data that has been loaded. The cluster serves clients after every node has
	// finished.
	// +optional
	Percent int32 `json:"percent"`

	// Estimated completion time, based on the current rate.
	// +optional
	ETA *metav1.Time `json:"eta,omitempty"`
}

// BackupSource is a cluster that has backups in a location.
type BackupSource struct {
	// Cluster ID, for use in spec.restore.cluster.
	// +required
	ClusterID string `json:"clusterID"`

	// NAMESPACE/NAME of the KVCluster. Backups from 0.2.0 do not record it.
	// +optional
	Name string `json:"name,omitempty"`

	// ID of the cluster that this one was restored from.
	// +optional
	RestoredFrom string `json:"restoredFrom,omitempty"`

	// Number of complete backups.
	// +optional
	Backups int32 `json:"backups"`

	// Number of keys in the latest backup.
	// +optional
	Keys int64 `json:"keys"`

	// Latest restorable time.
	// +optional
	RestorableUntil *metav1.Time `json:"restorableUntil,omitempty"`
}

// ConditionEarlierBackups is True if the cluster started empty although its backup location has
// backups of a possible predecessor. Otherwise the condition is absent.
const ConditionEarlierBackups = "EarlierBackups"

// ConditionBackedUp is True while the backups in the location satisfy spec.backup. The condition
// is absent if spec.backup is unset.
const ConditionBackedUp = "BackedUp"
