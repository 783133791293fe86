package v1alpha1

// SentinelSpec configures the service for Redis Sentinel clients.
type SentinelSpec struct {
	// Master names that SENTINEL MASTERS lists, for clients such as redis-py that look for their name
	// there. Defaults to mymaster. The other SENTINEL commands accept any name.
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=128
	// +kubebuilder:validation:items:Pattern=`^[A-Za-z0-9._:-]+$`
	// +listType=set
	// +optional
	MasterNames []string `json:"masterNames,omitempty"`

	// Opens port 26379, which tells clients the nodes' addresses without a login and serves no data.
	// Plaintext: it sends clients to port 6379.
	// TLS: it uses the certificate of spec.tls, and sends clients to port 6389.
	// +optional
	DiscoveryPort SentinelPort `json:"discoveryPort,omitempty"`
}

// SentinelPort is the protocol of port 26379.
//
// +kubebuilder:validation:Enum=Plaintext;TLS
type SentinelPort string

// The protocols of port 26379.
const (
	SentinelPlaintext SentinelPort = "Plaintext"
	SentinelTLS       SentinelPort = "TLS"
)
