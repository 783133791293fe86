package pki

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/certificate"
)

// Identity is a certificate with its key, and the authorities that its holder trusts. It
// does not change.
type Identity struct {
	certificate tls.Certificate
	authorities []*x509.Certificate
	pool        *x509.CertPool // of authorities
}

// Source says who the process is at the moment. It is asked for every new connection, so it
// is how a certificate is renewed without a restart.
type Source interface{ Identity() *Identity }

// Identity implements Source: for a process that keeps one.
func (i *Identity) Identity() *Identity { return i }

// ReadIdentity reads one from PEM. caPEM has one or more authorities.
func ReadIdentity(certPEM, keyPEM, caPEM []byte) (*Identity, error) {
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("load the certificate and key: %w", err)
	}
	i := &Identity{certificate: pair, pool: x509.NewCertPool()}
	for block, rest := pem.Decode(caPEM); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		authority, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("load the CA certificates: %w", err)
		}
		i.authorities = append(i.authorities, authority)
		i.pool.AddCert(authority)
	}
	if len(i.authorities) == 0 {
		return nil, errors.New("load the CA certificates: no PEM certificate found")
	}
	return i, nil
}

// Expires returns when the certificate ends.
func (i *Identity) Expires() time.Time { return i.certificate.Leaf.NotAfter }

// Authorities returns the SHA-256 fingerprints of the authorities that are trusted, in
// hexadecimal digits, sorted.
func (i *Identity) Authorities() []string {
	prints := make([]string, 0, len(i.authorities))
	for _, a := range i.authorities {
		sum := sha256.Sum256(a.Raw)
		prints = append(prints, hex.EncodeToString(sum[:]))
	}
	slices.Sort(prints)
	return slices.Compact(prints)
}

// Check says why others would not take the holder for what role says, or nil. A certificate
// that has ended, or begins later, is an *OutOfTime, and all else about it is fine: it may
// be renewed, or the clock set.
func (i *Identity) Check(n Name, role Role, now time.Time) error {
	leaf := i.certificate.Leaf
	if has, ok := n.roleIn(leaf.DNSNames); !ok || has != role {
		names := "none"
		if len(leaf.DNSNames) > 0 {
			names = strings.Join(leaf.DNSNames, ", ")
		}
		return fmt.Errorf("the certificate must have the DNS name %s and no name of another role; it has: %s", n.DNS(role), names)
	}
	uses := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if role == RoleNode {
		uses = append(uses, x509.ExtKeyUsageServerAuth)
	}
	intermediates := x509.NewCertPool()
	for _, der := range i.certificate.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil { // a bad one proves nothing, as for those who are shown it
			intermediates.AddCert(c)
		}
	}
	for _, use := range uses {
		_, err := leaf.Verify(x509.VerifyOptions{
			Roots: i.pool, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{use},
			CurrentTime: leaf.NotBefore.Add(leaf.NotAfter.Sub(leaf.NotBefore) / 2), // the time has its own words below
		})
		switch invalid, ok := errors.AsType[x509.CertificateInvalidError](err); {
		case ok && invalid.Reason == x509.IncompatibleUsage:
			return errors.New("the certificate must have the extended key usage clientAuth and, for nodes, serverAuth")
		case err != nil:
			return fmt.Errorf("the certificate is not signed by a trusted CA: %w", err)
		}
	}
	if now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return &OutOfTime{Begins: leaf.NotBefore, Ends: leaf.NotAfter, Now: now}
	}
	return nil
}

// OutOfTime is a certificate that is not valid at the moment.
type OutOfTime struct{ Begins, Ends, Now time.Time }

func (e *OutOfTime) Error() string {
	now := e.Now.UTC().Format(time.RFC3339)
	if e.Now.Before(e.Begins) {
		return fmt.Sprintf("the certificate is not valid until %s, and the current time is %s: check the clock", e.Begins.UTC().Format(time.RFC3339), now)
	}
	return fmt.Sprintf("the certificate expired at %s, and the current time is %s: renew it, or check the clock", e.Ends.UTC().Format(time.RFC3339), now)
}

// Files are in PEM.
type Files struct {
	Cert, Key string // Cert may hold intermediate certificates
	CA        string // the authorities that are trusted
}

// Watched is a Source of files that somebody replaces while the process runs.
type Watched struct {
	files *certificate.Watched[*Identity]
}

// Read reads the files once, for who is soon done.
func (f Files) Read() (*Identity, error) {
	var contents [3][]byte
	for i, name := range []string{f.Cert, f.Key, f.CA} {
		var err error
		if contents[i], err = os.ReadFile(name); err != nil {
			return nil, err
		}
	}
	return ReadIdentity(contents[0], contents[1], contents[2])
}

// Open reads the files of somebody who is role in cluster n. What nobody would take is an
// error now; later it is logged, and what was there before stays in use. A certificate that
// is out of time is taken: it may be renewed.
func (f Files) Open(n Name, role Role, logger *slog.Logger) (*Watched, error) {
	files, err := certificate.Watch([]string{f.Cert, f.Key, f.CA}, func(contents [][]byte) (*Identity, error) {
		i, err := ReadIdentity(contents[0], contents[1], contents[2])
		if err != nil {
			return nil, err
		}
		if err := i.Check(n, role, time.Now()); errors.As(err, new(*OutOfTime)) {
			logger.Warn("peers will reject this certificate", "file", f.Cert, "reason", err)
		} else if err != nil {
			return nil, err
		}
		return i, nil
	}, logger)
	if err != nil {
		return nil, err
	}
	return &Watched{files}, nil
}

// Identity implements Source.
func (w *Watched) Identity() *Identity { return w.files.Current() }
