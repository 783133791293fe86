package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// KVBackup represents a backup of a KVCluster in the same namespace. Create a KVBackup to take an
// on-demand backup. The operator creates one for every other backup. Deleting a KVBackup deletes
// its backup, unless the deletion includes the latest backup or would leave fewer than
// spec.backup.keep.atLeast. The annotation ringkv.dev/delete-backup: "true" overrides this
// safeguard. Deleting the KVCluster or the namespace never deletes a backup.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:path=kvbackups,singular=kvbackup,shortName=kvb,categories=ringkv
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.cluster`,description="Name of the KVCluster"
// +kubebuilder:printcolumn:name="Taken",type=date,JSONPath=`.status.taken`,description="Age of the backup"
// +kubebuilder:printcolumn:name="Keys",type=integer,JSONPath=`.status.keys`,description="Number of keys"
// +kubebuilder:printcolumn:name="Size",type=string,JSONPath=`.status.size`,description="Size of keys and values"
// +kubebuilder:printcolumn:name="Verified",type=date,JSONPath=`.status.verified`,description="Time since the last verification"
// +kubebuilder:printcolumn:name="Ready",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="True if the backup can be restored"
// +kubebuilder:printcolumn:name="Reason",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,description="Reason of the Ready condition"
// +kubebuilder:printcolumn:name="Backup",type=string,priority=1,JSONPath=`.status.backup`,description="Name to use in spec.restore.backup"
// +kubebuilder:validation:XValidation:rule="has(self.spec.backup) || self.metadata.name.size() <= 63",message="the name of a backup must have at most 63 characters"
type KVBackup struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// Identifies the backup.
	// +required
	Spec KVBackupSpec `json:"spec"`

	// Most recently observed state of the backup.
	// +kubebuilder:default={"observedGeneration":-1}
	// +optional
	Status KVBackupStatus `json:"status,omitzero"`
}

// KVBackupList is a list of KVBackups.
//
// +kubebuilder:object:root=true
type KVBackupList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []KVBackup `json:"items"`
}

// KVBackupSpec identifies a backup.
//
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="the spec of a KVBackup is immutable: create a new KVBackup instead"
type KVBackupSpec struct {
	// Name of a KVCluster in the same namespace. That cluster must have spec.backup set.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=52
	// +required
	Cluster string `json:"cluster"`

	// Name of the backup in the backup location. Defaults to the name of the KVBackup.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9][-A-Za-z0-9_.]*$`
	// +optional
	Backup string `json:"backup,omitempty"`
}

// KVBackupStatus is the observed state of a backup.
type KVBackupStatus struct {
	// Generation of the spec that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// The Ready condition is True if the backup is complete and can be restored.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// The backup as CLUSTERID/NAME, for use in spec.restore.backup of a new KVCluster.
	// +optional
	Backup string `json:"backup,omitempty"`

	// Backup location: the KVCluster's spec.backup.url when the backup was taken.
	// +optional
	URL string `json:"url,omitempty"`

	// Snapshot time. The backup contains every write acknowledged before this time, and none that
	// started after it.
	// +optional
	Taken *metav1.Time `json:"taken,omitempty"`

	// Number of keys.
	// +optional
	Keys int64 `json:"keys,omitempty"`

	// Total size of the keys and values, in human-readable form.
	// +optional
	Size string `json:"size,omitempty"`

	// Storage used by the backup, in bytes.
	// +optional
	StoredBytes int64 `json:"storedBytes,omitempty"`

	// Time when the backup was last verified.
	// +optional
	Verified *metav1.Time `json:"verified,omitempty"`
}
