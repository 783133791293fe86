package wal

import (
	"errors"
	"os"
	"path"
)

// Usage is the log's disk usage, in bytes.
type Usage struct {
	Log   int64  // size of the segment files
	Free  uint64 // free space on the volume
	Total uint64 // capacity of the volume
}

const ballastName = "ballast"

// Full reports whether the volume lacks space for another segment. Callers should then write only what is needed to
// free space; the log itself keeps writing as long as it can. The condition clears automatically once space is
// available.
func (l *Log) Full() bool { return l.fileManager.full.Load() }

// Usage returns the disk usage, measured at most a few seconds ago.
func (l *Log) Usage() Usage {
	u := Usage{Log: l.segments.bytes()}
	if v := l.fileManager.usage.Load(); v != nil {
		u.Free, u.Total = v.Free, v.Total
	}
	return u
}

// OldestPin returns the partition whose entries pin the oldest segment, and the size of the log from that segment on.
// Compacting that partition frees space. ok is false if no segment but the newest is pinned.
func (l *Log) OldestPin() (partition uint32, retained int64, ok bool) {
	list := l.segments.snapshot()
	if len(list) == 0 {
		return 0, 0, false
	}
	newest := list[len(list)-1].number
	var segment, offset uint32
	for _, g := range l.allGroups() {
		s, o, needed := g.oldestNeeded()
		if !needed || uint64(s) == newest {
			continue
		}
		if !ok || s < segment || s == segment && o < offset {
			partition, segment, offset, ok = g.partition, s, o, true
		}
	}
	for _, s := range list {
		if ok && s.number >= uint64(segment) {
			retained += s.size()
		}
	}
	return partition, retained, ok
}

// checkSpace measures the volume. The log becomes full when the free space, not counting the ballast, cannot hold
// another segment. It recovers when there is space for two segments and the ballast.
func (m *fileManager) checkSpace() {
	lent := m.reserveLent.Load()
	if lent {
		m.releaseReserve()
	}
	u, err := m.opts.FS.Usage(m.opts.Dir)
	if err != nil {
		m.opts.Logger.Warn("failed to get the volume's free space", "error", err)
		return
	}
	m.usage.Store(&u)
	segment, reserve := uint64(m.opts.SegmentBytes), uint64(m.opts.ReserveBytes)
	switch full := m.full.Load(); {
	case m.extension.Load() > 0:
		m.outOfSpace()
	case !full && u.Free < segment && m.dropSpare():
		m.wakeUp() // measure again
	case !full && u.Free < segment:
		m.outOfSpace()
	case lent: // do not recreate the ballast
	case full && u.Free >= 2*segment+reserve:
		if m.hasBallast || m.createBallast() {
			m.full.Store(false)
			m.opts.Logger.Info("the volume has free space again", "free", u.Free)
		}
	case !full && !m.hasBallast && u.Free >= 2*segment+reserve:
		m.createBallast()
	}
}

// releaseReserve deletes the spare file and the ballast.
func (m *fileManager) releaseReserve() {
	m.dropSpare()
	if m.hasBallast && m.opts.ReserveBytes > 0 {
		if err := m.opts.FS.Remove(path.Join(m.opts.Dir, ballastName)); err != nil {
			m.opts.Logger.Error("failed to release reserved disk space", "error", err)
		}
	}
	m.hasBallast = false
}

// outOfSpace releases the reserve and marks the log as full.
func (m *fileManager) outOfSpace() {
	m.releaseReserve()
	if !m.full.Swap(true) {
		m.opts.Logger.Error("the volume is full: rejecting writes until space is freed", "directory", m.opts.Dir)
	}
}

// createBallast preallocates the ballast file and reports whether it succeeded.
func (m *fileManager) createBallast() bool {
	if m.opts.ReserveBytes <= 0 {
		m.hasBallast = true
		return true
	}
	name := path.Join(m.opts.Dir, ballastName)
	f, err := m.opts.FS.OpenReadWrite(name) // left by the previous run
	if errors.Is(err, os.ErrNotExist) {
		f, err = m.opts.FS.Create(name)
	}
	if err == nil {
		err = f.Preallocate(m.opts.ReserveBytes)
		_ = f.Close() // it holds no data
	}
	if err != nil {
		m.opts.Logger.Warn("failed to reserve disk space", "error", err)
		_ = m.opts.FS.Remove(name)
		return false
	}
	m.hasBallast = true
	return true
}
