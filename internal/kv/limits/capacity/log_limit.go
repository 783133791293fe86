package capacity

import (
	"sync/atomic"
	"time"
)

// If the limit is reached and no snapshot is written for logStall, the log gets another 1/stallShare of a segment. The
// snapshot may depend on further entries: a new leader, for example, commits earlier entries only by appending one.
//
// A snapshot that is delayed by the disk needs no entries, and these grants would eventually take its space. They then serve only
// deletes, and stop when the log has used one of the spare segments.
const (
	logStall   = int64(time.Second)
	stallShare = 4
)

// LogLimit keeps a node's log out of the space that its next snapshot needs. Without that snapshot the log can never be
// truncated, so the volume would stay full.
//
// Reports cannot do this alone. They arrive late, deletes are never refused, and a follower that catches up receives
// entries that were admitted while it was down. So every node also checks each append against its own limit.
//
// Positions count the bytes appended since the log was opened. The zero value has no limit. Reached is safe for
// concurrent use; Update must be called from one goroutine at a time.
type LogLimit struct {
	end        atomic.Pointer[int64] // nil: no limit
	granted    int64                 // the position allowed by the last stall
	progressAt int64
}

// LogState is the input of LogLimit.Update.
type LogState struct {
	// Written is the position up to which the measurement of the volume includes the log. Appended also counts the queue.
	Written, Appended int64
	// Headroom is Plan.LogHeadroom, and Segment the size of a log segment.
	Headroom, Segment int64
	// Truncatable is set if a snapshot would free a segment, Fits if the volume has space for that snapshot, and
	// Snapshotting while the node writes one.
	Truncatable, Fits, Snapshotting bool
	// Delayed is set if the snapshot waits only for the disk: it is not durable yet, or it has failed since the last update for
	// a reason that deletes cannot remove.
	Delayed bool
}

// Reached reports whether appends must wait for a snapshot.
func (l *LogLimit) Reached(appended int64) bool {
	end := l.end.Load()
	return end != nil && appended >= *end
}

// Update sets the limit from a new measurement.
func (l *LogLimit) Update(now int64, s LogState) {
	end := s.Written + s.Headroom
	if !s.Truncatable {
		end = s.Written + max(s.Headroom, s.Segment)
	}
	switch {
	case !s.Fits:
		// Other files have taken the space. Waiting would not help, but deletes shrink the snapshot until it fits.
		l.end.Store(nil)
		l.progressAt = now
		return
	case s.Snapshotting, s.Delayed && s.Headroom <= -s.Segment, s.Appended < max(end, l.granted):
		l.progressAt = now
	case now-l.progressAt >= logStall:
		l.progressAt, l.granted = now, s.Appended+s.Segment/stallShare
	}
	l.end.Store(new(max(end, l.granted)))
}
