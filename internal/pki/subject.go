package pki

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"slices"
	"time"
)

// Subject describes a server or a client of the client ports.
type Subject struct {
	Name  string
	Hosts []string // DNS names and IP addresses
	Usage x509.ExtKeyUsage
}

// CoveredBy reports whether a certificate lists all hosts of the subject.
func (s Subject) CoveredBy(c *x509.Certificate) bool {
	return !slices.ContainsFunc(s.Hosts, func(host string) bool {
		return !slices.Contains(c.DNSNames, host) && !slices.ContainsFunc(c.IPAddresses, net.ParseIP(host).Equal)
	})
}

// IssueTo is like Issue, for a subject.
func (a *Authority) IssueTo(s Subject, lifetime time.Duration, now time.Time) (certPEM, keyPEM []byte, err error) {
	const maxCommonName = 64 // RFC 5280
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: s.Name[:min(len(s.Name), maxCommonName)]}, ExtKeyUsage: []x509.ExtKeyUsage{s.Usage},
	}
	for _, host := range s.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return a.sign(template, lifetime, now)
}
