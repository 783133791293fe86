// Package v1alpha1 is the Kubernetes API of ringkv: KVCluster, KVUser and KVBackup.
//
// Validation rules are kubebuilder markers that become part of the CRDs, so the API server rejects
// an invalid spec without a webhook. Field comments become the text of `kubectl explain` and of
// docs/operate/kvcluster.md. The package imports only Kubernetes API types.
//
// +kubebuilder:object:generate=true
// +groupName=ringkv.dev
package v1alpha1
