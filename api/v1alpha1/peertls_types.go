package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// PeerTLSSpec configures mutual TLS on the peer port, which the nodes and the operator use.
//
// +kubebuilder:validation:XValidation:rule="has(self.secretName) == has(self.operatorSecretName)",message="peerTLS.secretName and peerTLS.operatorSecretName must be set together: one certificate is for the nodes and the other for the operator"
// +kubebuilder:validation:XValidation:rule="!has(self.secretName) || !has(self.issuerSecretName)",message="peerTLS.issuerSecretName and peerTLS.secretName are mutually exclusive: set issuerSecretName to let the operator issue certificates, or secretName and operatorSecretName to provide your own"
type PeerTLSSpec struct {
	// Whether the peer port, 7000, requires mutual TLS. Changing it triggers a rolling restart.
	// Required: every connection needs a certificate of this cluster.
	// Disabled: anyone who can reach the port can read and destroy all data, so a cluster with a
	// password refuses this. Use it only to roll back to an operator or image without peer TLS support.
	// +kubebuilder:default=Required
	// +kubebuilder:validation:Enum=Disabled;Required
	// +optional
	Mode PeerTLSMode `json:"mode,omitempty"`

	// Name of a Secret with the certificate (tls.crt) and private key (tls.key) of the certificate
	// authority (CA) that signs the peer certificates. A cert-manager Certificate with isCA: true
	// produces such a Secret. If unset, the operator creates a CA for this cluster in the Secret
	// NAME-ca. Delete that Secret to rotate the CA; the nodes switch to the new one without a restart.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	IssuerSecretName string `json:"issuerSecretName,omitempty"`

	// Name of a Secret with your own certificate for the nodes (tls.crt), its private key (tls.key)
	// and the CAs to trust (ca.crt). The certificate must have the DNS name
	// node.NAME.NAMESPACE.ringkv.internal and allow both client and server authentication. If this is
	// set, the operator neither issues nor renews certificates.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	SecretName string `json:"secretName,omitempty"`

	// Name of a Secret with your own certificate for the operator, with the same keys as secretName.
	// The certificate must have the DNS name operator.NAME.NAMESPACE.ringkv.internal and allow client
	// authentication.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	OperatorSecretName string `json:"operatorSecretName,omitempty"`
}

// PeerTLSMode determines whether the peer port requires mutual TLS.
type PeerTLSMode string

// The peer TLS modes.
const (
	PeerTLSDisabled  PeerTLSMode = "Disabled"
	PeerTLSSwitching PeerTLSMode = "Switching"
	PeerTLSRequired  PeerTLSMode = "Required"
)

// PeerTLSStatus reports the state of TLS on the peer port.
type PeerTLSStatus struct {
	// Current mode of the peer port.
	// Disabled: connections are not authenticated.
	// Required: every connection needs a certificate of this cluster.
	// Switching: the cluster is changing from one mode to the other.
	// +optional
	Mode PeerTLSMode `json:"mode,omitempty"`

	// Expiry time of the nodes' certificate. The operator renews the certificates that it issued.
	// +optional
	Expires *metav1.Time `json:"expires,omitempty"`
}
