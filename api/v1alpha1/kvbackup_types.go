package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// KVBackup is a backup of a KVCluster in the same namespace. Whoever makes a KVBackup asks for a
// backup now. Those that are made otherwise get a KVBackup by themselves. Deleting a KVBackup
// deletes the backup, unless the deletion includes the newest one or leaves fewer than
// spec.backup.keep.atLeast; the annotation ringkv.dev/delete-backup: "true" overrides that.
// Deleting the KVCluster or the namespace deletes no backup.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:path=kvbackups,singular=kvbackup,shortName=kvb,categories=ringkv
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.cluster`,description="Name of the KVCluster"
// +kubebuilder:printcolumn:name="Taken",type=date,JSONPath=`.status.taken`,description="How long ago the moment is that the backup is of"
// +kubebuilder:printcolumn:name="Keys",type=integer,JSONPath=`.status.keys`,description="Number of keys"
// +kubebuilder:printcolumn:name="Size",type=string,JSONPath=`.status.size`,description="Size of keys and values"
// +kubebuilder:printcolumn:name="Verified",type=date,JSONPath=`.status.verified`,description="How long ago it was read back whole"
// +kubebuilder:printcolumn:name="Ready",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="True if it can be restored"
// +kubebuilder:printcolumn:name="Reason",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,description="What is wrong, or under way"
// +kubebuilder:printcolumn:name="Backup",type=string,priority=1,JSONPath=`.status.backup`,description="Name for spec.restore.backup"
// +kubebuilder:validation:XValidation:rule="has(self.spec.backup) || self.metadata.name.size() <= 63",message="the name of a backup has at most 63 characters"
type KVBackup struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// Which backup it is.
	// +required
	Spec KVBackupSpec `json:"spec"`

	// What the operator has last seen of the backup.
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

// KVBackupSpec says which backup it is.
//
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="a KVBackup cannot be changed: make another one"
type KVBackupSpec struct {
	// Name of the KVCluster, in the namespace of the KVBackup. It must have spec.backup.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=52
	// +required
	Cluster string `json:"cluster"`

	// Name of the backup in its place. If not set, it is the name of the KVBackup.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9][-A-Za-z0-9_.]*$`
	// +optional
	Backup string `json:"backup,omitempty"`
}

// KVBackupStatus is what the operator last saw.
type KVBackupStatus struct {
	// Generation of the spec that this status is about.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// The condition Ready is True if the backup is whole and can be restored.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// The backup as CLUSTERID/NAME, for spec.restore.backup of a new KVCluster.
	// +optional
	Backup string `json:"backup,omitempty"`

	// Where it is, as spec.backup.url of the KVCluster said when it was made.
	// +optional
	URL string `json:"url,omitempty"`

	// Moment that the backup is of. It has every write that was acknowledged before, and none
	// that began later.
	// +optional
	Taken *metav1.Time `json:"taken,omitempty"`

	// Number of keys.
	// +optional
	Keys int64 `json:"keys,omitempty"`

	// Size of keys and values, for people.
	// +optional
	Size string `json:"size,omitempty"`

	// Size of the backup in its place, in bytes.
	// +optional
	StoredBytes int64 `json:"storedBytes,omitempty"`

	// When it was last read back whole.
	// +optional
	Verified *metav1.Time `json:"verified,omitempty"`
}
