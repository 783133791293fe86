package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// KVCluster is a Redis-compatible, replicated key-value store. Each of its nodes is a pod with its
// own volume, and each key is replicated to several nodes.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:labels="servicebinding.io/provisioned-service=true"
// +kubebuilder:subresource:status
// +kubebuilder:subresource:scale:specpath=.spec.nodes,statuspath=.status.nodes,selectorpath=.status.selector
// +kubebuilder:resource:path=kvclusters,singular=kvcluster,shortName=kvc,categories=ringkv
// +kubebuilder:printcolumn:name="Desired",type=integer,JSONPath=`.status.desiredNodes`,description="Number of nodes that the spec calls for"
// +kubebuilder:printcolumn:name="Up",type=integer,JSONPath=`.status.readyNodes`,description="Number of nodes whose pods are ready"
// +kubebuilder:printcolumn:name="RF",type=integer,JSONPath=`.status.replicationFactor`,description="Replication factor"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="True if the cluster matches its spec, accepts writes and has all its replicas"
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,description="Reason of the Ready condition"
// +kubebuilder:printcolumn:name="Rebalance",type=string,JSONPath=`.status.rebalance.progress`,description="Progress of the rebalance"
// +kubebuilder:printcolumn:name="Available",type=string,JSONPath=`.status.conditions[?(@.type=="Available")].status`,description="True if every key can be read and written"
// +kubebuilder:printcolumn:name="Access",type=string,JSONPath=`.status.access.mode`,description="Authentication mode: Required, Optional or Open"
// +kubebuilder:printcolumn:name="Role",type=string,JSONPath=`.status.standby.role`,description="Role in the replication to a standby"
// +kubebuilder:printcolumn:name="Degraded",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Degraded")].reason`,description="Reason of the Degraded condition"
// +kubebuilder:printcolumn:name="Backup",type=date,priority=1,JSONPath=`.status.backup.last`,description="Age of the latest backup"
// +kubebuilder:printcolumn:name="Image",type=string,priority=1,JSONPath=`.status.image`,description="Container image of the nodes"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 52 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",message="the name of a KVCluster becomes part of DNS names and pod labels: use at most 52 lower-case letters, digits and '-', and start with a letter"
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.status) || !has(oldSelf.status.storageSize) || quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.spec.storage.size))) >= 0 || quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.status.storageSize))) >= 0",message="storage.size may only grow: volumes cannot shrink",messageExpression="'storage.size may only grow: all volumes have ' + string(oldSelf.status.storageSize) + ', and volumes cannot shrink'"
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.status) || !has(oldSelf.status.clusterID) || !has(self.spec.restore) || (has(self.spec.restore.ifNoBackup) && self.spec.restore.ifNoBackup == 'StartEmpty') || (has(oldSelf.spec.restore) && self.spec.restore == oldSelf.spec.restore)",message="a cluster that has started cannot be restored in place: create a new KVCluster with spec.restore and switch your clients to it"
type KVCluster struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// Desired state of the cluster.
	// +kubebuilder:default={}
	// +optional
	Spec KVClusterSpec `json:"spec,omitzero"`

	// Most recently observed state of the cluster.
	// +kubebuilder:default={"observedGeneration":-1}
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
