package wal

import "time"

// Freeing a gigabyte can take a second, especially on a volume that discards blocks, and the log's syncs wait meanwhile. So the file
// manager deletes a segment or a piece of a snapshot at a time, and leaves the disk to the writer in between.
const (
	deletionPiece = 8 << 20
	// After a deletion, the next waits restFactor times as long as it took, but at most maxRest.
	restFactor = 2
	maxRest    = 200 * time.Millisecond
	// With space for fewer than unpacedSegments, deletions do not wait.
	unpacedSegments = 4
)

// deletionPace is the file manager's state for pacing deletions.
type deletionPace struct {
	next time.Time // the earliest start of the next deletion
	// isWaiting is set if the current pass has left a deletion for then.
	isWaiting bool
}

// mayDelete reports whether a deletion may start now. If not, another pass follows once it may.
func (m *fileManager) mayDelete() bool {
	u := m.usage.Load()
	isUrgent := m.lowOnSpace() || u != nil && int64(u.Free) < unpacedSegments*m.opts.SegmentBytes
	rest := m.pace.next.Sub(m.opts.Clock()) // above maxRest if the clock was set back
	if isUrgent || m.opts.Manual != nil || rest <= 0 || rest > maxRest {
		return true
	}
	m.pace.isWaiting = true
	return false
}

// restAfter delays the deletion that follows the one that began at start.
func (m *fileManager) restAfter(start time.Time) {
	now := m.opts.Clock()
	m.pace.next = now.Add(min(restFactor*now.Sub(start), maxRest))
}
