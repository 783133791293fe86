package diskwatch

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// Reads counts the reads of files that are in progress. The zero value has none.
//
// Reads end in any order, so they are counted in two generations. New reads join the current one. Once the previous generation has
// ended, the current one becomes the previous, and its age is the time since then.
type Reads struct {
	current atomic.Uint32
	pending [2]atomic.Int64

	changedAt time.Duration // owned by age
}

// age returns for how long a read has been seen waiting.
func (r *Reads) age(now time.Duration) time.Duration {
	previous := 1 - r.current.Load()
	if r.pending[previous].Load() == 0 {
		r.current.Store(previous)
		r.changedAt = now
	}
	return now - r.changedAt
}

// In returns a file system whose reads r counts.
func (r *Reads) In(fs vfs.FS) vfs.FS { return countingFS{fs, r} }

type countingFS struct {
	vfs.FS
	reads *Reads
}

func (fs countingFS) Create(name string) (vfs.File, error) { return fs.counted(fs.FS.Create(name)) }

func (fs countingFS) Open(name string) (vfs.File, error) { return fs.counted(fs.FS.Open(name)) }

func (fs countingFS) OpenReadWrite(name string) (vfs.File, error) {
	return fs.counted(fs.FS.OpenReadWrite(name))
}

func (fs countingFS) counted(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return countingFile{f, fs.reads}, nil
}

type countingFile struct {
	vfs.File
	reads *Reads
}

func (f countingFile) ReadAt(p []byte, offset int64) (int, error) {
	pending := &f.reads.pending[f.reads.current.Load()]
	pending.Add(1)
	defer pending.Add(-1)
	return f.File.ReadAt(p, offset)
}
