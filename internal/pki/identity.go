package pki

import (
	"bytes"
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

// Identity is a certificate with its key and the CAs that its holder trusts. It is immutable.
type Identity struct {
	certificate tls.Certificate
	authorities []*x509.Certificate
	pool        *x509.CertPool // of authorities
	// firstToExpire is the certificate that limits the identity: its own, or that of a CA in its chain.
	firstToExpire *x509.Certificate
}

// Source provides the current identity of the process. It is consulted for every new connection, so certificates can be
// renewed without a restart.
type Source interface{ Identity() *Identity }

// Identity implements Source for a fixed identity.
func (i *Identity) Identity() *Identity { return i }

// ReadIdentity parses a PEM-encoded identity. caPEM holds one or more CA certificates.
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
	i.firstToExpire = firstToExpire(pair.Leaf, append(i.intermediates(), i.authorities...))
	return i, nil
}

// intermediates returns the certificates that are sent after the identity's own.
func (i *Identity) intermediates() (out []*x509.Certificate) {
	for _, der := range i.certificate.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil { // a malformed certificate cannot complete the chain
			out = append(out, c)
		}
	}
	return out
}

// firstToExpire returns the certificate that expires first in the longest-lived chain from c through issuers. There can
// be several chains, because a CA can be renewed with the same key.
func firstToExpire(c *x509.Certificate, issuers []*x509.Certificate) *x509.Certificate {
	if bytes.Equal(c.RawIssuer, c.RawSubject) && c.IsCA {
		return c // a root
	}
	var best *x509.Certificate
	for n, issuer := range issuers {
		if !bytes.Equal(c.RawIssuer, issuer.RawSubject) || c.CheckSignatureFrom(issuer) != nil {
			continue
		}
		if first := firstToExpire(issuer, slices.Concat(issuers[:n], issuers[n+1:])); best == nil || first.NotAfter.After(best.NotAfter) {
			best = first
		}
	}
	if best != nil && best.NotAfter.Before(c.NotAfter) {
		return best
	}
	return c
}

// Expires returns the time when the certificate or a CA in its chain expires, whichever is first. Some issuers, such as
// cert-manager, sign certificates that outlive their CA.
func (i *Identity) Expires() time.Time { return i.firstToExpire.NotAfter }

// CAExpiresFirst reports whether Expires is the expiry time of a CA.
func (i *Identity) CAExpiresFirst() bool { return i.firstToExpire != i.certificate.Leaf }

// RenewBy returns the time after which a renewal is overdue; see certificate.RenewBy.
func (i *Identity) RenewBy() time.Time { return certificate.RenewBy(i.firstToExpire) }

// Authorities returns the sorted, hex-encoded SHA-256 fingerprints of the trusted CAs.
func (i *Identity) Authorities() []string {
	fingerprints := make([]string, 0, len(i.authorities))
	for _, a := range i.authorities {
		sum := sha256.Sum256(a.Raw)
		fingerprints = append(fingerprints, hex.EncodeToString(sum[:]))
	}
	slices.Sort(fingerprints)
	return slices.Compact(fingerprints)
}

// Check returns an error if peers would not accept the identity for role in cluster n. It returns a *ValidityError only
// if the certificate is expired or not yet valid and is otherwise correct; renewing it or setting the clock fixes that.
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
	for _, c := range i.intermediates() {
		intermediates.AddCert(c)
	}
	for _, use := range uses {
		_, err := leaf.Verify(x509.VerifyOptions{
			Roots: i.pool, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{use},
			CurrentTime: leaf.NotBefore.Add(i.Expires().Sub(leaf.NotBefore) / 2), // the validity period is checked below
		})
		switch invalid, ok := errors.AsType[x509.CertificateInvalidError](err); {
		case ok && invalid.Reason == x509.IncompatibleUsage:
			return errors.New("the certificate must have the extended key usage clientAuth and, for nodes, serverAuth")
		case err != nil:
			return fmt.Errorf("the certificate is not signed by a trusted CA: %w", err)
		}
	}
	if now.Before(leaf.NotBefore) || now.After(i.Expires()) {
		return &ValidityError{NotBefore: leaf.NotBefore, NotAfter: i.Expires(), Now: now, CA: i.CAExpiresFirst()}
	}
	return nil
}

// ValidityError reports that a certificate or its CA is expired or not yet valid.
type ValidityError struct {
	NotBefore, NotAfter, Now time.Time
	CA                       bool // NotAfter is the expiry time of a CA
}

func (e *ValidityError) Error() string {
	now := e.Now.UTC().Format(time.RFC3339)
	if e.Now.Before(e.NotBefore) {
		return fmt.Sprintf("the certificate is not valid until %s, and the current time is %s: check the clock",
			e.NotBefore.UTC().Format(time.RFC3339), now)
	}
	what := "the certificate"
	if e.CA {
		what = "the certificate's CA"
	}
	return fmt.Sprintf("%s expired at %s, and the current time is %s: renew it, or check the clock", what,
		e.NotAfter.UTC().Format(time.RFC3339), now)
}

// Files names the PEM files of an identity.
type Files struct {
	Cert, Key string // Cert may hold intermediate certificates
	CA        string // the trusted CAs
}

// Watched is a Source that reloads its files when they change.
type Watched struct {
	files *certificate.Watched[*Identity]
}

// Read reads the files once. It is meant for short-lived processes.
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

// Open loads the identity for role in cluster n and fails if peers would not accept it. If the files become invalid
// later, the error is logged and the previous identity stays in use. A certificate outside its validity period is
// accepted with a warning, because it may still be renewed.
func (f Files) Open(n Name, role Role, logger *slog.Logger) (*Watched, error) {
	files, err := certificate.Watch([]string{f.Cert, f.Key, f.CA}, func(contents [][]byte) (*Identity, error) {
		i, err := ReadIdentity(contents[0], contents[1], contents[2])
		if err != nil {
			return nil, err
		}
		if err := i.Check(n, role, time.Now()); errors.As(err, new(*ValidityError)) {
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
