// Package pki issues and verifies the certificates with which a cluster's nodes, coordinator and tools authenticate
// each other.
//
// A certificate's DNS name states its holder's role and cluster:
//
//	node.demo.shop.ringkv.internal      a node of cluster demo in namespace shop
//	operator.demo.shop.ringkv.internal  its coordinator, or an administrator
//	viewer.demo.shop.ringkv.internal    a read-only client
//
// Names are compared literally, so one CA can serve many clusters without a certificate for one being valid in another.
// The names are never resolved: a client expects the node name regardless of the address it dials.
//
// The peer port uses mutual TLS 1.3 (ClientConfig, ServerConfig). It also accepts plaintext connections while a cluster
// is migrating to TLS (Dial).
//
// Several CAs can be trusted at once by concatenating their PEM certificates. To rotate a CA, first trust both
// everywhere, then reissue all certificates, then remove the old CA.
package pki
