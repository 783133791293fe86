package vfs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sort"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// OS is the operating system's file system. Its zero value is ready for use.
type OS struct {
	// IsCPUBusy, if set, reports whether other goroutines need the CPU that a thread blocked in a sync would hold. If
	// so, the sync is done asynchronously.
	IsCPUBusy func() bool
}

var _ FS = OS{}

// Create implements FS.
func (o OS) Create(name string) (File, error) {
	return o.openFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
}

// Open implements FS.
func (o OS) Open(name string) (File, error) { return o.openFile(name, os.O_RDONLY) }

// OpenReadWrite implements FS.
func (o OS) OpenReadWrite(name string) (File, error) { return o.openFile(name, os.O_RDWR) }

// Remove implements FS.
func (OS) Remove(name string) error { return os.Remove(name) }

// Shrink implements FS.
func (OS) Shrink(name string, bytes int64) bool {
	var s unix.Stat_t
	return unix.Lstat(name, &s) == nil && s.Nlink == 1 && s.Size > bytes && os.Truncate(name, s.Size-bytes) == nil
}

// Rename implements FS.
func (OS) Rename(oldname, newname string) error { return os.Rename(oldname, newname) }

// MkdirAll implements FS. The directories are accessible only to their owner.
func (OS) MkdirAll(dir string) error { return os.MkdirAll(dir, 0o700) }

// List implements FS.
func (OS) List(dir string) ([]string, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(-1)
	sort.Strings(names)
	return names, err
}

// SyncDir implements FS.
func (OS) SyncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// Lock implements FS with flock, which also excludes a second Lock in the same process. The file is not removed when
// the lock is released, because two processes could then lock two different files with the same name.
func (OS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	err = retry(func() error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) })
	if err != nil {
		_ = f.Close() // report the lock error instead
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("another process is using %s: %w", filepath.Dir(name), err)
		}
		return nil, fmt.Errorf("lock %s: %w", name, err)
	}
	return f, nil
}

// Usage implements FS.
func (OS) Usage(dir string) (Usage, error) {
	var s unix.Statfs_t
	if err := retry(func() error { return unix.Statfs(dir, &s) }); err != nil {
		return Usage{}, fmt.Errorf("statfs %s: %w", dir, err)
	}
	block := uint64(s.Bsize)
	return Usage{Total: s.Blocks * block, Free: s.Bavail * block}, nil
}

// osFile extends os.File to implement File.
type osFile struct {
	*os.File
	isCPUBusy func() bool // see OS
	// asyncSyncsLeft is the number of upcoming syncs that are asynchronous because an earlier one was slow.
	asyncSyncsLeft atomic.Int32
	// lastAsyncSyncs is the value that asyncSyncsLeft was last set to.
	lastAsyncSyncs atomic.Int32
	// unsynced is the number of bytes written since the last sync.
	unsynced atomic.Int64
}

// WriteAt implements File.
func (f *osFile) WriteAt(p []byte, off int64) (int, error) {
	f.unsynced.Add(int64(len(p)))
	return f.File.WriteAt(p, off)
}

func (o OS) openFile(name string, flag int) (File, error) {
	f, err := os.OpenFile(name, flag, 0o600)
	if err != nil {
		return nil, err
	}
	return &osFile{File: f, isCPUBusy: o.IsCPUBusy}, nil
}

// Size implements File.
func (f *osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// zeroTo writes zeros to [from, size), for file systems that cannot preallocate blocks.
func (f *osFile) zeroTo(from, size int64) error {
	zeros := make([]byte, 1<<20)
	for from < size {
		n := min(size-from, int64(len(zeros)))
		if _, err := f.WriteAt(zeros[:n], from); err != nil {
			return err
		}
		from += n
	}
	return nil
}

// retry repeats a system call that a signal interrupted.
func retry(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
