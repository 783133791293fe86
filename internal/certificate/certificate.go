// Package certificate serves TLS with certificates from files that somebody replaces
// while the process runs, as Kubernetes and cert-manager do.
package certificate

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// Files are in PEM.
type Files struct {
	Cert, Key string // required; Cert may hold intermediate certificates
	// ClientCA, if given, has the authorities of which clients must show a
	// certificate.
	ClientCA string
}

func (f Files) names() []string {
	if f.ClientCA == "" {
		return []string{f.Cert, f.Key}
	}
	return []string{f.Cert, f.Key, f.ClientCA}
}

// Source is what the files hold.
type Source struct{ config *Watched[*tls.Config] }

// Open reads the files. What cannot be used is an error now; later it is logged, and
// the certificate that was there before stays in use.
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

// Config returns a configuration of servers, under which every connection gets the
// certificate that is there when it begins.
func (s *Source) Config() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.config.Current(), nil },
	}
}

// Expires returns when the certificate ends that is served now.
func (s *Source) Expires() time.Time { return s.config.Current().Certificates[0].Leaf.NotAfter }

// PEM is what Files hold; ClientCA is nil if clients need no certificate.
type PEM struct{ Cert, Key, ClientCA []byte }

// parts are in the order of Files.names.
func (p *PEM) parts() []*[]byte { return []*[]byte{&p.Cert, &p.Key, &p.ClientCA} }

// Config returns what a server serves a connection with. What cannot be used is an
// error.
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
