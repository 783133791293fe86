package v1alpha1

// EvictionPolicy is one of Redis's maxmemory-policy values.
// +kubebuilder:validation:Enum=noeviction;allkeys-lfu;allkeys-lru;allkeys-lrm;allkeys-random;volatile-lfu;volatile-lru;volatile-lrm;volatile-random;volatile-ttl
type EvictionPolicy string

// EvictionSpec selects the keys that are deleted when memory is full.
type EvictionSpec struct {
	// Policy of the databases that are not listed in `databases`. Use allkeys-lfu for most caches.
	// If unset, clients can choose it with CONFIG SET maxmemory-policy, and the default is noeviction.
	// +optional
	Policy EvictionPolicy `json:"policy,omitempty"`

	// Databases with a policy of their own. If unset, clients can choose them with CONFIG SET
	// maxmemory-policy-databases.
	// +kubebuilder:validation:MaxItems=16
	// +listType=map
	// +listMapKey=number
	// +optional
	Databases []DatabaseEviction `json:"databases,omitempty"`
}

// DatabaseEviction is the eviction policy of one database.
type DatabaseEviction struct {
	// Number of the database, as in SELECT.
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=15
	Number int32 `json:"number"`

	// Policy of the database.
	Policy EvictionPolicy `json:"policy"`
}
