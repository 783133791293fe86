package wal

import (
	"errors"
	"fmt"
)

var (
	// ErrCompacted means that an entry is older than the first index.
	ErrCompacted = errors.New("wal: entry is compacted")
	// ErrUnavailable means that an entry is newer than the last index.
	ErrUnavailable = errors.New("wal: entry is not available yet")
	// ErrCorrupt means that the bytes on disk differ from those written.
	ErrCorrupt = errors.New("wal: damaged")
	// ErrClosed means that the log is closed or has failed.
	ErrClosed = errors.New("wal: closed")
)

// Position is a position in the log.
type Position struct {
	Segment uint64
	Offset  int64
}

// String formats the position for messages.
func (p Position) String() string { return fmt.Sprintf("segment %d, offset %d", p.Segment, p.Offset) }

func corruptAt(p Position, format string, args ...any) error {
	return fmt.Errorf("%w at %s: %s", ErrCorrupt, p, fmt.Sprintf(format, args...))
}
