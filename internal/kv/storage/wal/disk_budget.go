package wal

import (
	"fmt"
	"path"
	"strings"
)

// Space is a measurement of the log's volume, in bytes.
type Space struct {
	Free, Total int64
	// Own is the size of the files of the log and of the snapshots, including those that are still being written.
	Own int64
	// Snapshots is the size of the current snapshots.
	Snapshots int64
	// SnapshotUnsynced is set if the log has yet to sync the record of one of them. Needed then still includes the segments that it frees.
	SnapshotUnsynced bool
	// Needed is the size of the segments that cannot be deleted until a replica takes a snapshot. Retained is the size
	// of the others.
	Needed, Retained int64
	// Segment and Ballast are Options.SegmentBytes and Options.ReserveBytes.
	Segment, Ballast int64
	// Written is the value of Log.Appended that the segment sizes above reflect.
	Written int64
}

// Appended returns the number of bytes appended since the log was opened, including those that are still queued.
func (l *Log) Appended() int64 { return l.appended.Load() }

// Space measures the volume's current usage.
func (l *Log) Space() (Space, error) {
	u, err := l.opts.FS.Usage(l.opts.Dir)
	if err != nil {
		return Space{}, fmt.Errorf("get the volume's free space: %w", err)
	}
	s := Space{Free: int64(u.Free), Total: int64(u.Total), Segment: l.opts.SegmentBytes, Ballast: l.opts.ReserveBytes}
	s.Written = l.written.Load()
	for _, g := range l.allGroups() {
		size, unsynced := g.snapshotSpace() // before OldestPin, so that Needed reflects every snapshot that counts as synced
		s.Snapshots, s.SnapshotUnsynced = s.Snapshots+size, s.SnapshotUnsynced || unsynced
	}
	all := l.segments.bytes()
	if _, needed, ok := l.OldestPin(); ok {
		s.Needed = needed
	} else {
		s.Needed = min(all, s.Segment)
	}
	s.Retained, s.Own = max(0, all-s.Needed), all+s.Snapshots
	if s.Free > 8*(s.Own+s.Segment) {
		return s, nil // with this much free space, the other files do not matter
	}
	s.Own = l.sizeOfFiles(l.opts.SnapshotDir, func(string) bool { return true }) + l.segments.bytes() +
		l.sizeOfFiles(l.opts.Dir, func(name string) bool { return name == ballastName || strings.HasSuffix(name, temporarySuffix) })
	// Files may have grown or been deleted in the meantime. Overestimating the free space slightly is the harmless
	// error.
	if u, err = l.opts.FS.Usage(l.opts.Dir); err == nil {
		s.Free = max(s.Free, int64(u.Free))
	}
	return s, nil
}

// snapshotSpace returns the size of the newest snapshot, and whether its record has yet to be synced.
func (g *Group) snapshotSpace() (size int64, unsynced bool) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if g.snapshot == nil {
		return 0, false
	}
	return g.snapshot.Size, g.snapshot.Index > g.durableIndex
}

// sizeOfFiles returns the total size of the files in dir that include selects. A file that has just been deleted counts
// as empty.
func (l *Log) sizeOfFiles(dir string, include func(name string) bool) (sum int64) {
	names, _ := l.opts.FS.List(dir)
	for _, name := range names {
		if !include(name) {
			continue
		}
		if f, err := l.opts.FS.Open(path.Join(dir, name)); err == nil {
			size, _ := f.Size()
			sum += size
			_ = f.Close() // opened read-only
		}
	}
	return sum
}

// SetTrimming enables or disables trimming, for when the volume is low on space. While it is enabled, segments are not
// retained for lagging followers or for the archive, but deleted as soon as no replica needs them.
func (l *Log) SetTrimming(on bool) {
	if was := l.fileManager.trim.Swap(on); on && !was || l.Full() {
		l.fileManager.wakeUp()
	}
}

// LendReserve sets whether the space of the ballast and the spare file is lent to a snapshot. While it is, the log
// keeps neither file.
func (l *Log) LendReserve(on bool) {
	if l.fileManager.reserveLent.Swap(on) != on {
		l.fileManager.wakeUp()
	}
}

// lowOnSpace reports whether only essential files should be kept.
func (m *fileManager) lowOnSpace() bool { return m.full.Load() || m.trim.Load() }
