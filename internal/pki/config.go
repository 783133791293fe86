package pki

import (
	"crypto/tls"
	"fmt"
	"strings"
)

// ClientConfig returns the TLS configuration for dialing a node of cluster n at any address. It captures the current
// certificate and CAs, so call it for every new connection.
func ClientConfig(s Source, n Name) *tls.Config {
	i := s.Identity()
	return &tls.Config{
		MinVersion:   tls.VersionTLS13, // both ends are ringkv
		Certificates: []tls.Certificate{i.certificate},
		RootCAs:      i.pool,
		ServerName:   n.DNS(RoleNode),
		NextProtos:   protocols,

		DynamicRecordSizingDisabled: true, // small records only benefit browsers
		VerifyConnection: func(state tls.ConnectionState) error { // x509 alone would accept wildcards
			if role, ok := RoleOf(&state, n); !ok || role != RoleNode {
				return fmt.Errorf("the certificate is for %s, not %s", strings.Join(state.PeerCertificates[0].DNSNames, ", "), n.DNS(RoleNode))
			}
			return nil
		},
	}
}

// protocols excludes HTTP/2, because peers cannot hijack HTTP/2 connections.
var protocols = []string{"http/1.1"}

// ServerConfig returns a TLS configuration that requires a client certificate from a trusted CA. The caller authorizes
// clients with RoleOf.
func ServerConfig(s Source) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			i := s.Identity()
			return &tls.Config{
				MinVersion:   tls.VersionTLS13,
				Certificates: []tls.Certificate{i.certificate},
				ClientCAs:    i.pool,
				ClientAuth:   tls.RequireAndVerifyClientCert,
				NextProtos:   protocols,

				DynamicRecordSizingDisabled: true,
				// A resumed session would rely on an earlier certificate.
				SessionTicketsDisabled: true,
			}, nil
		},
	}
}

// RoleOf returns the role in cluster n of a connection's peer. It returns false if there is no TLS (state is nil), if
// the certificate is for another cluster, or if it names several roles.
func RoleOf(state *tls.ConnectionState, n Name) (Role, bool) {
	if state == nil || len(state.VerifiedChains) == 0 {
		return "", false
	}
	return n.roleIn(state.PeerCertificates[0].DNSNames)
}
