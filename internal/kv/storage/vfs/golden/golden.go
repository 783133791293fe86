// Package golden manages files written by earlier versions of ringkv, so that tests can show that every later version
// still reads them.
//
// The files are in testdata/golden of the package that defines their format, and are named by generation number:
// 1.snapshot, 2.snapshot. Whenever a format gets a new version, `make golden GENERATION=n` writes the files of a new
// generation with the current code. Existing files are never rewritten, because they represent the data on users'
// volumes.
//
// A package need not have files of every generation. The generations add:
//
//	1   WAL format 1, snapshot format 1 and peer protocol 1
//	2   snapshot format 2
//	3   snapshot format 3
//	4   the end mark of the log
//	5   snapshot format 4
//	6   snapshot format 5
//	7   snapshot format 6
//	8   split partitions
//	9   batch format 5
//	10  batch format 6
//	11  snapshot format 7, staged values and database permissions
//	12  snapshot format 8, merged partitions and compressed batches
//	13  changes of the database layout
//	14  standby replication, locks that avoid blocked clients, wait tickets, and histories in snapshot transfers
//	15  snapshot format 9, with its value files
//	16  staged commands, tentative transactions, one accepted standby, paused steps, and backups with layers
//	17  the time of scripts in microseconds, and the denials of scripts
//	18  backups with checksummed manifests and records of damage
//	19  log objects with names and references, rollbacks, marked dumps, and notices of uploads
//	20  the last number of a value file, and notices of key uses and of wanted memory
//	21  dumps with the lengths of keys, address hints and eviction outlooks
//	22  batch format 7, the place of the volume, the blocks and copies of a standby, recoveries, clocks and claims
//	23  splits at any slot, trees with their own seed, extents and replica sets
//	24  epochs, submissions and batched reads
//	25  key groups
//	26  tentative maps, the log formats of both clusters, and claims
//	27  the rewind of a standby's time
//	28  JSON documents and search indexes
//	29  Bloom filters, and the API's writes of documents
//	30  batch format 8, request IDs, records of users, numbered log summaries and claims, and the restore of old users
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
