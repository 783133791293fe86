package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// KVUser is an ACL user of a KVCluster in the same namespace, typically for one application. The
// name of the KVUser is the username.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:labels="servicebinding.io/provisioned-service=true"
// +kubebuilder:subresource:status
// +kubebuilder:resource:path=kvusers,singular=kvuser,shortName=kvu,categories=ringkv
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.cluster`,description="Name of the KVCluster"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="True if the user can authenticate on all nodes"
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,description="Reason of the Ready condition"
// +kubebuilder:printcolumn:name="Secret",type=string,priority=1,JSONPath=`.status.secretName`,description="Secret with the user's password"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 128",message="the name of a user must have at most 128 characters"
type KVUser struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// Desired state of the user.
	// +required
	Spec KVUserSpec `json:"spec"`

	// Most recently observed state of the user.
	// +kubebuilder:default={"observedGeneration":-1}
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

// KVUserSpec is the desired state of a user.
type KVUserSpec struct {
	// Name of a KVCluster in the same namespace. Cannot be changed.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=52
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="cluster cannot be changed: create a new KVUser instead"
	// +required
	Cluster string `json:"cluster"`

	// Permissions of the user as Redis ACL rules, such as "~cart:* +@read +@write +@connection
	// -@dangerous". Passwords and flags such as `on` and `nopass` are not allowed. If unset, the user
	// has no permissions.
	// +kubebuilder:validation:MaxLength=16384
	// +optional
	Rules string `json:"rules,omitempty"`

	// Databases that the user may access. The list applies to all rules, including selectors, which then
	// cannot contain `db=`, `alldbs` or `resetdbs`. If unset, only the rules limit the databases.
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:Minimum=0
	// +kubebuilder:validation:items:Maximum=15
	// +listType=set
	// +optional
	Databases []int32 `json:"databases,omitempty"`

	// Name of the Secret that holds the user's `password` and, during a rotation, `previousPassword`.
	// Defaults to NAME-kv. If the Secret does not exist, the operator creates it with a random
	// password and the connection details. Its keys are then username, password, host, port, uri, type,
	// provider and, if the cluster has spec.tls, ca.crt.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	SecretName string `json:"secretName,omitempty"`

	// Additional labels and annotations for that Secret, if the operator created it.
	// +optional
	SecretMetadata Metadata `json:"secretMetadata,omitzero"`
}

// KVUserStatus is the observed state of a user.
type KVUserStatus struct {
	// Generation of the spec that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// The Ready condition is True if the user can authenticate on all nodes and has the permissions in
	// the spec.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// Name of the Secret that holds the user's password.
	// +optional
	SecretName string `json:"secretName,omitempty"`

	// Secret that a ServiceBinding projects into a workload.
	// +optional
	Binding *Binding `json:"binding,omitempty"`

	// Revision of the cluster's user list in which this user was applied.
	// +optional
	Revision int64 `json:"revision,omitempty"`
}

// ConditionReady is True while a KVUser can authenticate with the permissions in its spec, and
// while a KVBackup can be restored.
const ConditionReady = "Ready"

// ConditionPasswordsDiffer is present on a KVCluster and on a KVUser while a user has passwords from another cluster that its Secret
// lacks: on a standby, and after a promotion or a restore until they are revoked.
const ConditionPasswordsDiffer = "PasswordsDiffer"
