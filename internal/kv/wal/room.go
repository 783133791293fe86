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
	// Needed is the segments that stay until a replica writes a snapshot, and Retained the others.
	Needed, Retained int64
	// Segment and Ballast are Options.SegmentBytes and Options.ReserveBytes.
	Segment, Ballast int64
	// Written is the value of Log.Appended up to which the segments above contain the log.
	Written int64
}

// Appended returns the number of bytes appended since the log was opened, including those that are still queued.
func (l *Log) Appended() int64 { return l.appended.Load() }

// Space measures the volume now.
func (l *Log) Space() (Space, error) {
	u, err := l.opts.FS.Usage(l.opts.Dir)
	if err != nil {
		return Space{}, fmt.Errorf("get the volume's free space: %w", err)
	}
	s := Space{Free: int64(u.Free), Total: int64(u.Total), Segment: l.opts.SegmentBytes, Ballast: l.opts.ReserveBytes}
	s.Written = l.written.Load()
	for _, g := range l.allGroups() {
		if ref := g.Snapshot(); ref != nil {
			s.Snapshots += ref.Size
		}
	}
	all := l.segments.bytes()
	if _, needed, ok := l.Holding(); ok {
		s.Needed = needed
	} else {
		s.Needed = min(all, s.Segment)
	}
	s.Retained, s.Own = max(0, all-s.Needed), all+s.Snapshots
	if s.Free > 8*(s.Own+s.Segment) {
		return s, nil // the other files make no difference
	}
	s.Own = l.filesIn(l.opts.SnapshotDir, func(string) bool { return true }) + l.segments.bytes() +
		l.filesIn(l.opts.Dir, func(name string) bool { return name == ballastName || strings.HasSuffix(name, temporarySuffix) })
	// Files have grown and gone meanwhile. Of the two errors, a little too much room is the harmless one.
	if u, err = l.opts.FS.Usage(l.opts.Dir); err == nil {
		s.Free = max(s.Free, int64(u.Free))
	}
	return s, nil
}

// filesIn returns the size of some files in a directory. A file that has just been deleted counts as empty.
func (l *Log) filesIn(dir string, counts func(name string) bool) (sum int64) {
	names, _ := l.opts.FS.List(dir)
	for _, name := range names {
		if !counts(name) {
			continue
		}
		if f, err := l.opts.FS.Open(path.Join(dir, name)); err == nil {
			size, _ := f.Size()
			sum += size
			_ = f.Close() // it was only read
		}
	}
	return sum
}

// Trim says whether the volume needs the room of the segments that are only retained, for lagging followers or for the
// archive. While it does, they are deleted as soon as no replica needs them.
func (l *Log) Trim(on bool) {
	if was := l.keeper.trim.Swap(on); on && !was || l.Full() {
		l.keeper.wakeUp()
	}
}

// LendReserve says whether a snapshot needs the space of the ballast and of the spare file. While it does, the log keeps neither.
func (l *Log) LendReserve(on bool) {
	if l.keeper.lent.Swap(on) != on {
		l.keeper.wakeUp()
	}
}

// isShort tells whether only necessary files are kept.
func (k *keeper) isShort() bool { return k.full.Load() || k.trim.Load() }
