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
	largeSyncBytes   = 32 << 10
	slowSyncDuration = time.Millisecond
	minAsyncSyncs    = 15
	maxAsyncSyncs    = 1000
)

// SyncData implements File with fdatasync.
func (f *osFile) SyncData() error {
	if err := f.fdatasync(); err != nil {
		return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
	}
	return nil
}

func (f *osFile) fdatasync() error {
	backingOff := f.asyncSyncsLeft.Load() > 0
	if backingOff {
		f.asyncSyncsLeft.Add(-1)
	}
	if f.unsynced.Swap(0) > largeSyncBytes || backingOff || f.isCPUBusy != nil && f.isCPUBusy() {
		if submitted, err := asyncFdatasync(f.Fd()); submitted {
			return err
		}
	}
	start := time.Now()
	err := retry(func() error { return unix.Fdatasync(int(f.Fd())) })
	next := nextAsyncSyncs(f.lastAsyncSyncs.Load(), time.Since(start))
	f.asyncSyncsLeft.Store(next)
	f.lastAsyncSyncs.Store(next)
	return err
}

// nextAsyncSyncs returns how many syncs should be asynchronous after a blocking sync that took the given time. last is
// its previous result.
func nextAsyncSyncs(last int32, took time.Duration) int32 {
	if took <= slowSyncDuration {
		return 0
	}
	return min(max(2*last, minAsyncSyncs), maxAsyncSyncs)
}
