package v1alpha1

// AccessSpec configures client authentication.
type AccessSpec struct {
	// Whether clients must authenticate. Changes take effect immediately.
	// Required: clients must authenticate.
	// Optional: credentials are checked, but clients that send none are still served. Use this while
	// you distribute passwords to the applications of a running cluster.
	// Open: every client has full access, and any password is accepted.
	// +kubebuilder:default=Required
	// +kubebuilder:validation:Enum=Open;Optional;Required
	// +optional
	Mode AccessMode `json:"mode,omitempty"`

	// Name of the Secret that holds the password of the user "default", which has full access. Its
	// `password` key must have at least 16 characters. To rotate the password without downtime, keep
	// the old one in `previousPassword` until no application uses it. Defaults to NAME-access. If the
	// Secret does not exist, the operator creates it with a random password. If you change the name,
	// the cluster keeps using the previous Secret until you have created the new one.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	SecretName string `json:"secretName,omitempty"`

	// Additional labels and annotations for that Secret, if the operator created it.
	// +optional
	SecretMetadata Metadata `json:"secretMetadata,omitzero"`

	// Whether the nodes' metrics endpoint requires authentication. Changing it triggers a rolling
	// restart.
	// Open: anyone can read the metrics.
	// Required: only users with permission to run INFO can read them.
	// +kubebuilder:default=Open
	// +kubebuilder:validation:Enum=Open;Required
	// +optional
	Metrics AccessMode `json:"metrics,omitempty"`
}

// AccessMode determines whether clients must authenticate.
type AccessMode string

// The access modes.
const (
	AccessOpen     AccessMode = "Open"
	AccessOptional AccessMode = "Optional"
	AccessRequired AccessMode = "Required"
	// AccessUnmanaged occurs only in AccessDefault.
	AccessUnmanaged AccessMode = "Unmanaged"
)

// AccessStatus reports the authentication settings that the nodes have applied.
type AccessStatus struct {
	// Authentication mode that the nodes have applied.
	// +optional
	Mode AccessMode `json:"mode,omitempty"`

	// Revision of the user list that the nodes have applied. It increases with every change to a user.
	// +optional
	Revision int64 `json:"revision,omitempty"`

	// Settings that apply if spec.access is unset: those that the cluster had last.
	// +optional
	Default AccessDefault `json:"default,omitzero"`
}

// AccessDefault holds the settings that a cluster keeps without spec.access.
type AccessDefault struct {
	// As in spec.access, or Unmanaged if the operator leaves the users as they are, because the
	// cluster was created without spec.access before release 0.6.0.
	// +optional
	Mode AccessMode `json:"mode,omitempty"`

	// Name of the Secret with the password of the user "default".
	// +optional
	SecretName string `json:"secretName,omitempty"`

	// As in spec.access.
	// +optional
	Metrics AccessMode `json:"metrics,omitempty"`
}
