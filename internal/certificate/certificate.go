// Package certificate serves TLS with certificates that are reloaded when their files are replaced, for example by
// Kubernetes or cert-manager.
package certificate

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// Files names the PEM files of a server.
type Files struct {
	Cert, Key string // required; Cert may hold intermediate certificates
	// ClientCA, if set, holds the CAs for client certificates, which are then required.
	ClientCA string
}

func (f Files) names() []string {
	if f.ClientCA == "" {
		return []string{f.Cert, f.Key}
	}
	return []string{f.Cert, f.Key, f.ClientCA}
}

// Source provides the certificate currently stored in a set of Files.
type Source struct{ config *Watched[*tls.Config] }

// Open loads the files and fails if they are invalid. If they become invalid later, the error is logged and the
// previous certificate stays in use.
func Open(f Files, logger *slog.Logger) (*Source, error) {
	config, err := Watch(f.names(), func(contents [][]byte) (*tls.Config, error) {
		var content PEM
		for i, b := range contents {
			*content.parts()[i] = b
		}
		return content.Config()
	}, logger)
	if err != nil {
		return nil, err
	}
	return &Source{config}, nil
}

// Config returns a server configuration that uses the current certificate for each new connection.
func (s *Source) Config() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.config.Current(), nil },
	}
}

// Expires returns the earliest expiry time in the current certificate chain.
func (s *Source) Expires() time.Time { return s.firstToExpire().NotAfter }

// RenewBy returns the time after which a renewal of the current certificate chain is overdue.
func (s *Source) RenewBy() time.Time { return RenewBy(s.firstToExpire()) }

func (s *Source) firstToExpire() *x509.Certificate {
	chain := s.config.Current().Certificates[0]
	first := chain.Leaf
	for _, der := range chain.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil && c.NotAfter.Before(first.NotAfter) {
			first = c
		}
	}
	return first
}

// RenewBy returns the time after which the renewal of c is overdue: when a tenth of its lifetime is left, but at most 30
// days. Issuers renew earlier; cert-manager does so with a third left by default.
func RenewBy(c *x509.Certificate) time.Time {
	return c.NotAfter.Add(-min(c.NotAfter.Sub(c.NotBefore)/10, 30*24*time.Hour))
}

// PEM holds the contents of Files. ClientCA is nil if clients need no certificate.
type PEM struct{ Cert, Key, ClientCA []byte }

// parts returns the fields in the order of Files.names.
func (p *PEM) parts() []*[]byte { return []*[]byte{&p.Cert, &p.Key, &p.ClientCA} }

// Config parses p into a server configuration.
func (p PEM) Config() (*tls.Config, error) {
	certificate, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		return nil, fmt.Errorf("load the certificate and key: %w", err)
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{certificate}}
	if p.ClientCA == nil {
		return config, nil
	}
	config.ClientCAs, config.ClientAuth = x509.NewCertPool(), tls.RequireAndVerifyClientCert
	if !config.ClientCAs.AppendCertsFromPEM(p.ClientCA) {
		return nil, errors.New("load the client CA certificates: no PEM certificate found")
	}
	return config, nil
}
