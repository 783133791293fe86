// Package passwordfile reads and writes files that hold one password.
package passwordfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"golang.org/x/text/encoding"
	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// In returns the file in which a coordinator's directory keeps the default user's password, if ringkv generated it.
func In(coordinatorDir string) string { return filepath.Join(coordinatorDir, "secure", "password") }

// Read returns the password in a file, without a byte order mark and surrounding white space. If there is no such file, the error is
// fs.ErrNotExist.
func Read(name string) (string, error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	content, _, err = transform.Bytes(textunicode.BOMOverride(encoding.Nop.NewDecoder()), content)
	if err != nil {
		return "", fmt.Errorf("decode %s: %w", name, err)
	}
	password := strings.TrimSpace(string(content))
	if password == "" {
		return "", fmt.Errorf("%s contains no password", name)
	}
	if strings.ContainsFunc(password, unicode.IsControl) {
		return "", fmt.Errorf("%s has several lines or control characters: it must contain only the password", name)
	}
	return password, nil
}

// Write replaces a file atomically and durably, and creates its directory. Only the owner can read them.
func Write(name, password string) error {
	dir := filepath.Dir(name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := vfs.ReplaceFile(vfs.OS{}, name, []byte(password+"\n")); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(filepath.Dir(dir))
}
