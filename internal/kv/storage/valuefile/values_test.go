package valuefile_test

import (
	"bytes"
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

const (
	dir       = "/data/values"
	firstFile = dir + "/0000000001.val"
)

func open(t *testing.T, fs *crashfs.FS) (*valuefile.Dir, *valuefile.Holder) {
	t.Helper()
	require.NoError(t, fs.MkdirAll("/data"))
	require.NoError(t, fs.SyncDir("/"))
	d, found, err := valuefile.Open(valuefile.Options{FS: fs, Dir: dir, FileBytes: 16 << 10, Parallel: 4})
	require.NoError(t, err)
	t.Cleanup(d.Close)
	return d, found
}

func write(t *testing.T, w *valuefile.Writer, h *valuefile.Holder, value []byte) valuefile.Ref {
	t.Helper()
	file, offset, err := w.Append(value)
	require.NoError(t, err)
	ref := valuefile.Ref{File: file, Offset: offset, Length: uint32(len(value)), CRC: valuefile.Checksum(value)}
	require.NoError(t, h.Add(ref))
	return ref
}

func TestAppendedValuesSurviveAPowerLoss(t *testing.T) {
	fs := crashfs.New()
	d, _ := open(t, fs)
	w, h := d.NewWriter(), d.NewHolder()
	var refs []valuefile.Ref
	var want [][]byte
	for i := range 30 {
		want = append(want, bytes.Repeat(fmt.Append(nil, i), 100*i+1))
		refs = append(refs, write(t, w, h, want[i]))
	}
	require.Greater(t, d.Len(), 3)

	d, found := open(t, fs.Crash(0, 1))
	got, err := d.ReadAll(refs)
	require.NoError(t, err)
	require.Equal(t, want, got)
	next := write(t, d.NewWriter(), found, []byte("new"))
	require.Greater(t, next.File, refs[len(refs)-1].File, "no earlier file is extended")
}

func TestNumberOfAMissingFileIsNotUsedAgain(t *testing.T) {
	fs := crashfs.New()
	d, found := open(t, fs)
	missing := write(t, d.NewWriter(), found, []byte("old"))
	fs = fs.Crash(0, 1)
	require.NoError(t, fs.Remove(firstFile))

	d, found = open(t, fs)
	write(t, d.NewWriter(), found, []byte("new"))
	require.ErrorContains(t, found.Add(missing), "is missing")
}

func TestFileIsDeletedWithItsLastHolder(t *testing.T) {
	fs := crashfs.New()
	d, _ := open(t, fs)
	w, h := d.NewWriter(), d.NewHolder()
	ref := write(t, w, h, []byte("value"))
	clone := h.Clone(nil)
	for _, release := range []func(){w.Seal, h.Close, func() { clone.Drop(ref.File) }} {
		require.NoError(t, d.Sweep())
		_, err := d.Read(ref)
		require.NoError(t, err)
		release()
	}
	_, err := d.Read(ref)
	require.ErrorIs(t, err, valuefile.ErrReleased)
	require.NoError(t, d.Sweep())
	names, err := fs.List(dir)
	require.NoError(t, err)
	require.Empty(t, names)
	require.Zero(t, d.Bytes())
}

func TestClosingTheDirectoryKeepsItsFiles(t *testing.T) {
	fs := crashfs.New()
	d, _ := open(t, fs)
	w, h := d.NewWriter(), d.NewHolder()
	write(t, w, h, []byte("value"))
	d.Close()
	w.Close()
	h.Close()
	require.NoError(t, d.Sweep())
	_, err := fs.ReadFile(firstFile)
	require.NoError(t, err)
}

func TestDamageNamesTheFile(t *testing.T) {
	for problem, damage := range map[string]func(*crashfs.FS) error{
		"is corrupt":   func(fs *crashfs.FS) error { return fs.Flip(firstFile, 2, 0) },
		"is truncated": func(fs *crashfs.FS) error { return fs.Truncate(firstFile, 2) },
		"is missing":   func(fs *crashfs.FS) error { return fs.Remove(firstFile) },
	} {
		fs := crashfs.New()
		d, _ := open(t, fs)
		ref := write(t, d.NewWriter(), d.NewHolder(), []byte("value"))
		d.Close()
		require.NoError(t, damage(fs))
		d, found := open(t, fs)
		err := found.Add(ref)
		if err == nil {
			_, err = d.Read(ref)
		}
		require.ErrorContains(t, err, "value file "+firstFile+" "+problem)
	}
}

func TestFileIsAbandonedAfterAFailedSync(t *testing.T) {
	fs := crashfs.New()
	d, _ := open(t, fs)
	w, h := d.NewWriter(), d.NewHolder()
	first := write(t, w, h, []byte("first"))
	fs.FailAll(crashfs.OpSync, "", syscall.EIO)
	_, _, err := w.Append([]byte("second"))
	require.ErrorIs(t, err, syscall.EIO)
	fs.Heal()
	require.NotEqual(t, first.File, write(t, w, h, []byte("third")).File)
}
