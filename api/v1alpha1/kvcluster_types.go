package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// KVCluster is a distributed key-value store. It consists of nodes with a volume
// each, and keeps a copy of every key on several of them.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:subresource:scale:specpath=.spec.nodes,statuspath=.status.nodes,selectorpath=.status.selector
// +kubebuilder:resource:path=kvclusters,singular=kvcluster,shortName=kvc,categories=ringkv
// +kubebuilder:printcolumn:name="Desired",type=integer,JSONPath=`.spec.nodes`,description="Number of nodes in the spec"
// +kubebuilder:printcolumn:name="Ready",type=integer,JSONPath=`.status.readyNodes`,description="Number of nodes whose pods are ready"
// +kubebuilder:printcolumn:name="RF",type=integer,JSONPath=`.status.replicationFactor`,description="Number of copies of each key"
// +kubebuilder:printcolumn:name="Rebalance",type=string,JSONPath=`.status.rebalance.progress`,description="Share of the data that is where it should be"
// +kubebuilder:printcolumn:name="Available",type=string,JSONPath=`.status.conditions[?(@.type=="Available")].status`,description="True if every key can be read and written"
// +kubebuilder:printcolumn:name="Access",type=string,JSONPath=`.status.access.mode`,description="Whether clients must log in: Required, Optional or Open"
// +kubebuilder:printcolumn:name="Degraded",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Degraded")].reason`,description="What is wrong, if anything"
// +kubebuilder:printcolumn:name="Backup",type=date,priority=1,JSONPath=`.status.backup.last`,description="How long ago the moment is that the newest backup is of"
// +kubebuilder:printcolumn:name="Image",type=string,priority=1,JSONPath=`.status.image`,description="Container image of the nodes"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 52 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",message="the name of a KVCluster becomes part of DNS names and pod labels: use at most 52 lower-case letters, digits and '-', and start with a letter"
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.status) || !has(oldSelf.status.clusterID) || (has(self.spec.storage.storageClassName) == has(oldSelf.spec.storage.storageClassName) && (!has(self.spec.storage.storageClassName) || self.spec.storage.storageClassName == oldSelf.spec.storage.storageClassName))",message="storage.storageClassName cannot be changed after the cluster has started: volumes keep their class"
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.status) || !has(oldSelf.status.storageSize) || quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.spec.storage.size))) >= 0 || quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.status.storageSize))) >= 0",message="storage.size may only grow: volumes cannot be made smaller",messageExpression="'storage.size may only grow: all volumes have ' + string(oldSelf.status.storageSize) + ', and volumes cannot be made smaller'"
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.status) || !has(oldSelf.status.clusterID) || !has(self.spec.restore) || (has(self.spec.restore.ifNoBackup) && self.spec.restore.ifNoBackup == 'StartEmpty') || (has(oldSelf.spec.restore) && self.spec.restore == oldSelf.spec.restore)",message="a cluster that has started cannot be restored in place: make another KVCluster with spec.restore, and have clients use that one"
// +kubebuilder:validation:XValidation:rule="self.spec.databases == oldSelf.spec.databases || (has(oldSelf.spec.restore) && (!has(oldSelf.status) || !has(oldSelf.status.clusterID)))",message="databases cannot be changed after the cluster was created: make a new KVCluster with it, and take the data over with spec.restore",fieldPath=".spec.databases"
type KVCluster struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// What you want the cluster to be.
	// +kubebuilder:default={}
	// +optional
	Spec KVClusterSpec `json:"spec,omitzero"`

	// What the operator has last seen of the cluster.
	// +optional
	Status KVClusterStatus `json:"status,omitzero"`
}

// KVClusterList is a list of KVClusters.
//
// +kubebuilder:object:root=true
type KVClusterList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []KVCluster `json:"items"`
}
