package pki

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// defaultName is the cluster name used when none is given.
const defaultName = "ringkv.local"

// FilesIn returns the files of a role in a directory created by Init.
func FilesIn(dir string, role Role) Files {
	return Files{Cert: filepath.Join(dir, string(role)+".crt"), Key: filepath.Join(dir, string(role)+".key"), CA: filepath.Join(dir, "ca.crt")}
}

// Init creates a CA and a certificate for each role in dir: ca.crt, ca.key, node.crt, node.key and so on, readable only
// by their owner. An existing CA is kept and the certificates are reissued. An empty name defaults to that of the
// existing CA.
func Init(dir, name string, lifetime time.Duration, now time.Time) (Name, error) {
	authority, err := loadAuthority(dir)
	if err != nil {
		return Name{}, err
	}
	if authority != nil {
		was := authority.certificate.Subject.CommonName
		if name = cmp.Or(name, was); name != was {
			return Name{}, fmt.Errorf("%s belongs to cluster %s: use another directory for %s", dir, was, name)
		}
	}
	n, err := ParseName(cmp.Or(name, defaultName))
	if err != nil {
		return Name{}, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Name{}, err
	}
	if authority == nil {
		if authority, err = NewAuthority(n.String(), now); err != nil {
			return Name{}, err
		}
		certPEM, keyPEM, err := authority.PEM()
		if err != nil {
			return Name{}, err
		}
		if err := writePair(dir, "ca", certPEM, keyPEM); err != nil {
			return Name{}, err
		}
	}
	for _, role := range roles {
		certPEM, keyPEM, err := authority.Issue(role, n, lifetime, now)
		if err != nil {
			return Name{}, err
		}
		if err := writePair(dir, string(role), certPEM, keyPEM); err != nil {
			return Name{}, err
		}
	}
	return n, nil
}

// loadAuthority loads the CA in dir. It returns nil if there is none.
func loadAuthority(dir string) (*Authority, error) {
	certPEM, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	keyPEM, err := os.ReadFile(filepath.Join(dir, "ca.key"))
	if err != nil {
		return nil, fmt.Errorf("the CA key is required to sign certificates: %w", err)
	}
	a, err := ReadAuthority(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return a, nil
}

// writePair replaces a certificate and its key. It writes the key first, because a key without a certificate is
// ignored.
func writePair(dir, name string, certPEM, keyPEM []byte) error {
	for _, f := range []struct {
		name    string
		content []byte
	}{{name + ".key", keyPEM}, {name + ".crt", certPEM}} {
		path := filepath.Join(dir, f.name)
		if err := os.WriteFile(path+".new", f.content, 0o600); err != nil {
			return err
		}
		if err := os.Rename(path+".new", path); err != nil {
			return err
		}
	}
	return nil
}
