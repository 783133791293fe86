package vfs

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Preallocate implements File. The blocks are reserved but marked unwritten, so the first write to each still changes
// the file's metadata. A caller that wants SyncData to flush only data must write zeros ahead of time.
func (f *osFile) Preallocate(size int64) error {
	have, err := f.Size()
	if err != nil {
		return err
	}
	if have >= size {
		return nil
	}
	err = retry(func() error { return unix.Fallocate(int(f.Fd()), 0, 0, size) })
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS) {
		return f.zeroTo(have, size)
	}
	if err != nil {
		return &os.PathError{Op: "fallocate", Path: f.Name(), Err: err}
	}
	return nil
}

// A thread blocked in a sync holds its Go processor (P) until sysmon retakes it. For a fast sync that is still cheaper
// than asynchronous I/O. A sync is asynchronous if it covers more than largeSyncBytes, because a process that writes
// that much has other work to do meanwhile. After a blocking sync slower than slowSyncDuration, the file's next
// minAsyncSyncs syncs are asynchronous too. That number doubles with each further slow sync, up to maxAsyncSyncs, so a
// consistently slow disk rarely blocks a thread. Asynchronous syncs are not timed, because their duration includes
// scheduling delay.
const (
	bigSync     = 32 << 10
	longSync    = time.Millisecond
	sparedSyncs = 15
	mostSpared  = 1000
)

// SyncData implements File with fdatasync.
func (f *osFile) SyncData() error {
	if err := f.fdatasync(); err != nil {
		return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
	}
	return nil
}

func (f *osFile) fdatasync() error {
	spared := f.spared.Load() > 0
	if spared {
		f.spared.Add(-1)
	}
	if f.unsynced.Swap(0) > bigSync || spared || f.isWanted != nil && f.isWanted() {
		if begun, err := fdatasync(f.Fd()); begun {
			return err
		}
	}
	start := time.Now()
	err := retry(func() error { return unix.Fdatasync(int(f.Fd())) })
	next := toSpare(f.lastSpared.Load(), time.Since(start))
	f.spared.Store(next)
	f.lastSpared.Store(next)
	return err
}

// nextAsyncSyncs returns how many syncs should be asynchronous after a blocking sync that took the given time. last is
// its previous result.
func toSpare(last int32, took time.Duration) int32 {
	if took <= longSync {
		return 0
	}
	return min(max(2*last, sparedSyncs), mostSpared)
}
