package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// KVUser is a user of a KVCluster in the same namespace, such as an application. The name of
// the KVUser is the user's name.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:path=kvusers,singular=kvuser,shortName=kvu,categories=ringkv
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.cluster`,description="Name of the KVCluster"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="True if the user can log in on all nodes"
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,description="What is wrong, if anything"
// +kubebuilder:printcolumn:name="Secret",type=string,priority=1,JSONPath=`.status.secretName`,description="Secret with the user's password"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 128",message="the name of a user has at most 128 characters"
type KVUser struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// What the user should be.
	// +required
	Spec KVUserSpec `json:"spec"`

	// What the operator has last seen of the user.
	// +optional
	Status KVUserStatus `json:"status,omitzero"`
}

// KVUserList is a list of KVUsers.
//
// +kubebuilder:object:root=true
type KVUserList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []KVUser `json:"items"`
}

// KVUserSpec is what the user should be.
type KVUserSpec struct {
	// Name of the KVCluster, in the namespace of the KVUser. Cannot be changed.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=52
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="the cluster of a user cannot be changed: make another KVUser"
	// +required
	Cluster string `json:"cluster"`

	// What the user may do, in the words of Redis's ACL rules, such as
	// "~cart:* +@read +@write +@connection -@dangerous". Passwords and words such as on and nopass
	// have no place here. If not set, the user may do nothing.
	// +kubebuilder:validation:MaxLength=16384
	// +optional
	Rules string `json:"rules,omitempty"`

	// Name of the Secret with the user's password, and previousPassword while it is being
	// replaced. If not set, it is NAME-kv. If there is no such Secret, the operator makes it,
	// with a random password and all that an application needs to connect: username,
	// password, host, port, uri, and ca.crt if the cluster has spec.tls.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	SecretName string `json:"secretName,omitempty"`
}

// KVUserStatus is what the operator last saw.
type KVUserStatus struct {
	// Generation of the spec that this status is about.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// The condition Ready is True if the user can log in on all nodes, with the rights of
	// the spec.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// Secret with the user's password.
	// +optional
	SecretName string `json:"secretName,omitempty"`

	// Version of the cluster's list of users with which the user came into force.
	// +optional
	Revision int64 `json:"revision,omitempty"`
}

// ConditionReady is True while a KVUser can log in with the rights of its spec, and while a KVBackup
// can be restored.
const ConditionReady = "Ready"
