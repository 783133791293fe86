// Package golden manages files written by earlier versions of ringkv, so that tests can show that every later version
// still reads them.
//
// The files are in testdata/golden of the package that defines their format, and are named by generation number:
// 1.snapshot, 2.snapshot. Whenever a format gets a new version, `make golden GENERATION=n` writes the files of a new
// generation with the current code. Existing files are never rewritten, because they represent the data on users'
// volumes.
package golden

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var generation = flag.Uint("golden", 0, "write the golden files of this new generation")

const goldenDir = "testdata/golden"

// Read calls read for the file "<generation>.<kind>" of every generation, and fails the test if there is none. If the
// -golden flag is set, it first calls write to create the new generation's file.
func Read(t *testing.T, kind string, write func(t *testing.T) []byte, read func(t *testing.T, content []byte)) {
	if *generation > 0 {
		create(t, fmt.Sprintf("%d.%s", *generation, kind), write(t))
	}
	names, err := filepath.Glob(filepath.Join(goldenDir, "*."+kind))
	require.NoError(t, err)
	require.NotEmpty(t, names, "no golden file is called *.%s", kind)
	for _, name := range names {
		content, err := os.ReadFile(name)
		require.NoError(t, err)
		t.Run(strings.TrimSuffix(filepath.Base(name), "."+kind), func(t *testing.T) {
			t.Parallel()
			read(t, content)
		})
	}
}

func create(t *testing.T, name string, content []byte) {
	require.NoError(t, os.MkdirAll(goldenDir, 0o755))
	f, err := os.OpenFile(filepath.Join(goldenDir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	require.NoError(t, err, "a golden file is never written again: choose a new generation")
	_, err = f.Write(content)
	require.NoError(t, err)
	require.NoError(t, f.Close())
}

// Pack archives a directory as a golden file.
func Pack(t *testing.T, dir string) []byte {
	var b bytes.Buffer
	z, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	require.NoError(t, err)
	w := tar.NewWriter(z)
	require.NoError(t, w.AddFS(os.DirFS(dir)))
	require.NoError(t, w.Close())
	require.NoError(t, z.Close())
	return b.Bytes()
}

// Unpack extracts an archive from Pack into a temporary directory, which the caller may modify.
func Unpack(t *testing.T, content []byte) (dir string) {
	dir = t.TempDir()
	z, err := gzip.NewReader(bytes.NewReader(content))
	require.NoError(t, err)
	r := tar.NewReader(z)
	for {
		h, err := r.Next()
		if err == io.EOF { //nolint:errorlint // the end is never wrapped
			return dir
		}
		require.NoError(t, err)
		name := filepath.Join(dir, filepath.FromSlash(h.Name))
		if h.FileInfo().IsDir() {
			require.NoError(t, os.MkdirAll(name, 0o755))
			continue
		}
		b, err := io.ReadAll(r)
		require.NoError(t, err)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, b, 0o644))
	}
}
