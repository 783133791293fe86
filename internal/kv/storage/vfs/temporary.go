package vfs

import (
	"errors"
	"io"
	"os"
)

// Temporary is a file system for data that need not outlive the process. Its files are in os.TempDir, but have no names, so they
// disappear when they are closed, however the process ends. Directories are always empty, and nothing is synced.
type Temporary struct{}

var _ FS = Temporary{}

// Create implements FS.
func (Temporary) Create(string) (File, error) {
	f, err := os.CreateTemp("", "ringkv-*")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return unsyncedFile{&osFile{File: f}}, nil
}

// Open implements FS.
func (Temporary) Open(string) (File, error) { return nil, os.ErrNotExist }

// OpenReadWrite implements FS.
func (Temporary) OpenReadWrite(string) (File, error) { return nil, os.ErrNotExist }

// Remove implements FS.
func (Temporary) Remove(string) error { return nil }

// Shrink implements FS.
func (Temporary) Shrink(string, int64) bool { return false }

// Rename implements FS.
func (Temporary) Rename(_, _ string) error { return nil }

// MkdirAll implements FS.
func (Temporary) MkdirAll(string) error { return nil }

// List implements FS.
func (Temporary) List(string) ([]string, error) { return nil, nil }

// SyncDir implements FS.
func (Temporary) SyncDir(string) error { return nil }

// Lock implements FS.
func (Temporary) Lock(string) (io.Closer, error) { return nil, errors.ErrUnsupported }

// Usage implements FS.
func (Temporary) Usage(string) (Usage, error) { return OS{}.Usage(os.TempDir()) }

type unsyncedFile struct{ File }

func (unsyncedFile) Sync() error     { return nil }
func (unsyncedFile) SyncData() error { return nil }
