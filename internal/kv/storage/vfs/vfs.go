// Package vfs is the file system interface used by ringkv's storage layer.
//
// Everything that a node persists goes through FS, so tests can run the real code on a file system that loses unsynced
// data, fails an fsync or runs out of space (see the crashfs subpackage). OS is the real implementation.
//
// Callers may rely only on the following:
//   - Data written to a File survives a crash only after Sync or SyncData
//     has returned nil.
//   - A creation, rename or removal survives a crash only after SyncDir on
//     the directory has returned nil.
//   - After a failed Sync or SyncData, the state of the file's unsynced data is
//     unknown, and a successful retry proves nothing.
package vfs

import (
	"errors"
	"io"
	"syscall"
)

// IsOutOfSpace reports whether err means that a volume is full or that a quota is exhausted.
func IsOutOfSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// FS is a file system. Names are slash-separated paths, as in package os. Errors match os.ErrNotExist, os.ErrExist and
// syscall.ENOSPC with errors.Is where those apply.
type FS interface {
	// Create creates an empty file for reading and writing, replacing any existing file.
	Create(name string) (File, error)
	// Open opens a file for reading.
	Open(name string) (File, error)
	// OpenReadWrite opens an existing file for reading and writing.
	OpenReadWrite(name string) (File, error)
	// Remove deletes a file or an empty directory.
	Remove(name string) error
	// Shrink cuts that many bytes off the end of a file that is about to be removed, and reports whether it did. It does nothing if
	// the file is no longer than that, has another name, or can be removed quickly anyway.
	Shrink(name string, bytes int64) bool
	// Rename moves a file, replacing the target atomically.
	Rename(oldname, newname string) error
	// MkdirAll creates a directory and any missing parents.
	MkdirAll(dir string) error
	// List returns the names in a directory, without their path, sorted.
	List(dir string) ([]string, error)
	// SyncDir makes a directory's entries durable.
	SyncDir(dir string) error
	// Lock takes an exclusive lock on a file, creating the file if necessary. It fails immediately if another process
	// holds the lock. Close releases it.
	Lock(name string) (io.Closer, error)
	// Usage returns the capacity and free space of the volume that holds dir.
	Usage(dir string) (Usage, error)
}

// File is an open file. ReadAt and WriteAt may be called concurrently.
type File interface {
	io.Closer
	io.ReaderAt
	io.WriterAt
	// Size returns the length of the file in bytes.
	Size() (int64, error)
	// Preallocate extends the file to at least size bytes and reserves its blocks on the volume. Unwritten bytes read
	// as zeros.
	Preallocate(size int64) error
	// Sync makes data and metadata durable (fsync).
	Sync() error
	// SyncData makes data durable, and the metadata needed to read it back
	// (fdatasync).
	SyncData() error
}

// Usage is the capacity and free space of a volume, in bytes.
type Usage struct {
	Total uint64
	Free  uint64 // available to an unprivileged process
}
