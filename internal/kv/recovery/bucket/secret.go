package bucket

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// secret is the content of a directory with one file per key, as in a mounted Secret. It is read for every request, which takes
// microseconds and makes rotated keys take effect immediately.
type secret map[string]string

// caName is ca.crt in a secret.
const caName = "cacrt"

var punctuation = strings.NewReplacer("-", "", "_", "", ".", "")

// readSecret reads a directory. It normalizes the names to lower case, without '-', '_', '.' or the vendor's prefix.
func readSecret(dir, vendor string) (secret, error) {
	// The kubelet updates all files atomically by swapping this symlink. Resolve it once to read a consistent set.
	if data, err := filepath.EvalSymlinks(filepath.Join(dir, "..data")); err == nil {
		dir = data
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrAccessDenied, err)
	}
	s := secret{}
	for _, e := range entries {
		content, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			continue // a directory, or deleted concurrently
		}
		content, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), content) // PowerShell writes UTF-16
		s[strings.TrimPrefix(strings.ToLower(punctuation.Replace(e.Name())), vendor)] = strings.TrimSpace(string(content))
	}
	return s, nil
}

// first returns the first of the named values that is not empty.
func (s secret) first(names ...string) string {
	for _, name := range names {
		if s[name] != "" {
			return s[name]
		}
	}
	return ""
}

// hasOnly reports whether the secret has some of the names and no others.
func (s secret) hasOnly(names ...string) bool {
	for name := range s {
		if !slices.Contains(names, name) {
			return false
		}
	}
	return len(s) > 0
}
