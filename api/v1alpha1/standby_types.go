package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// FollowSpec says where the primary is.
//
// +kubebuilder:validation:XValidation:rule="has(self.url) || has(self.address)",message="set url to the primary's backup location, address to its HTTP port, or both"
// +kubebuilder:validation:XValidation:rule="has(self.url) || !(has(self.endpoint) || has(self.region) || has(self.secretName) || has(self.cluster))",message="endpoint, region, secretName and cluster require url"
// +kubebuilder:validation:XValidation:rule="has(self.address) || !has(self.loginSecretName)",message="loginSecretName requires address"
type FollowSpec struct {
	// URL is the primary's spec.backup.url. The primary must archive its log.
	//
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="self.matches('^(s3://[a-z0-9][-a-z0-9.]{1,61}|gs://[a-z0-9][-a-z0-9._]{1,220}|azblob://[a-z0-9][-a-z0-9]{1,61})[a-z0-9](/[^?#]*)?$')",message="url must be s3://BUCKET, gs://BUCKET or azblob://CONTAINER, with an optional /PREFIX"
	// +optional
	URL string `json:"url,omitempty"`

	// Endpoint is the primary's spec.backup.endpoint.
	//
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:XValidation:rule="self.matches('^https?://[^/?# ]+/?$')",message="endpoint must be a URL such as https://s3.example.com, without the bucket"
	// +optional
	Endpoint string `json:"endpoint,omitempty"`

	// Region is the bucket's region, if it is not detected.
	//
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Region string `json:"region,omitempty"`

	// SecretName is a Secret with credentials for the bucket. The default is spec.backup.secretName.
	//
	// +kubebuilder:validation:MaxLength=253
	// +optional
	SecretName string `json:"secretName,omitempty"`

	// Cluster selects the primary if the location has backups of several clusters: an ID, NAME or NAMESPACE/NAME.
	//
	// +kubebuilder:validation:MaxLength=320
	// +optional
	Cluster string `json:"cluster,omitempty"`

	// Address is the URL of the primary's HTTP port, from which the standby streams the log directly.
	//
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:XValidation:rule="self.matches('^https?://[^/?#@ ]+/?$')",message="address must be a URL such as https://shop.east.example.com:8443"
	// +optional
	Address string `json:"address,omitempty"`

	// LoginSecretName is a Secret with the keys user, password and ca.crt for the address. Each is optional.
	//
	// +kubebuilder:validation:MaxLength=253
	// +optional
	LoginSecretName string `json:"loginSecretName,omitempty"`
}

// PromoteMode is how a standby takes over.
//
// +kubebuilder:validation:Enum=Switchover;Failover
type PromoteMode string

// The modes.
const (
	PromoteSwitchover PromoteMode = "Switchover"
	PromoteFailover   PromoteMode = "Failover"
)

// PromoteSpec asks a standby to become the primary.
type PromoteSpec struct {
	// Timeline must be status.standby.timeline plus 1. With any other value the request does nothing.
	//
	// +kubebuilder:validation:Minimum=2
	// +required
	Timeline int64 `json:"timeline"`

	// Mode is Switchover, which needs the primary and loses nothing, or Failover, which loses the writes that have not been replicated.
	//
	// +required
	Mode PromoteMode `json:"mode"`

	// AcceptLoss lets a failover go ahead if the standby cannot read or apply the rest of the primary's log, as when the bucket is gone.
	//
	// +optional
	AcceptLoss bool `json:"acceptLoss,omitempty"`
}

// StandbyStatus describes the replication between a primary and its standby.
type StandbyStatus struct {
	// Role is Primary, Standby or Superseded.
	Role string `json:"role"`
	// Timeline starts at 1, and every promotion increments it.
	Timeline int64 `json:"timeline"`
	// Peer is the ID of the other cluster.
	//
	// +optional
	Peer string `json:"peer,omitempty"`
	// SupersededAt is the time after which this cluster's writes were not replicated to the new primary.
	//
	// +optional
	SupersededAt *metav1.Time `json:"supersededAt,omitempty"`
}

// ConditionFollowing is True while a standby keeps up with its primary. Both clusters have it; it is absent without a standby.
const ConditionFollowing = "Following"
