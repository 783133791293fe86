package vfs

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Preallocate implements File. The blocks are reserved but count as unwritten:
// the first write to each still changes the file's metadata, so whoever wants
// SyncData to flush data only writes zeros once, ahead of time.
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

// A thread that waits for a sync keeps its processor from others, until Go's monitor takes
// note. For a short sync that costs less than to have no thread wait. A sync of more than
// bigSync bytes blocks none: who writes so much has much else to do meanwhile. Neither do the
// sparedSyncs of a file that follow one longer than longSync, and twice as many after each
// further one, up to mostSpared: a disk that is always slow hardly ever blocks a thread. How
// long a sync takes that blocks none says little, as whoever hears of its end may have to wait.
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

// toSpare returns how many syncs are to block no thread after one that did for so long. last is what it
// returned before.
func toSpare(last int32, took time.Duration) int32 {
	if took <= longSync {
		return 0
	}
	return min(max(2*last, sparedSyncs), mostSpared)
}
