package passwordfile

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func readContent(t *testing.T, content string) (string, error) {
	name := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	return Read(name)
}

func TestFilesOfAnyEditorGiveTheSamePassword(t *testing.T) {
	for _, content := range []string{"#é b", "#é b\n", "#é b\r\n", "#é b\r", "\ufeff#é b \n  \n", "\xff\xfe#\x00\xe9\x00 \x00b\x00\r\x00\n\x00"} {
		password, err := readContent(t, content)
		require.NoError(t, err, "%q", content)
		require.Equal(t, "#é b", password, "%q", content)
	}
}

func TestFileMustHoldOnePassword(t *testing.T) {
	for content, want := range map[string]string{"": "no password", " \r\n": "no password", "a\nb\n": "several lines", "a\x00": "control"} {
		_, err := readContent(t, content)
		require.ErrorContains(t, err, want, "%q", content)
	}
}

func TestOnlyTheOwnerCanReadAWrittenPassword(t *testing.T) {
	name := In(t.TempDir())
	_, err := Read(name)
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.NoError(t, Write(name, "secret"))
	for _, path := range []string{name, filepath.Dir(name)} {
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.Zero(t, info.Mode().Perm()&0o077, path)
	}
	password, err := Read(name)
	require.NoError(t, err)
	require.Equal(t, "secret", password)
}
