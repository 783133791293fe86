package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

const (
	// scratchTimeout bounds the wait for the snapshots that make the log shorter.
	scratchTimeout      = 5 * time.Minute
	scratchPollInterval = 20 * time.Millisecond
)

// ErrNoScratchSpace means that the volume has too little space for temporary files.
var ErrNoScratchSpace = errors.New("too little space on the volume")

// Scratch lends the space of a volume that the present data does not need to temporary files. They therefore make no snapshot fail. It
// is safe for concurrent use.
type Scratch struct {
	volume *volume
	used   atomic.Int64
	limit  atomic.Int64 // of used; see volume.check
}

// Scratch returns the space for temporary files on the node's volume.
func (n *Node) Scratch() *Scratch { return &n.volume.scratch }

// Limit returns the size that all files together may have.
func (s *Scratch) Limit() int64 { return s.limit.Load() }

// Add records the size of a file after it was written, and the negative size before it is deleted.
func (s *Scratch) Add(bytes int64) { s.used.Add(bytes) }

// Await returns when there is space for another file of that size. If the log has that space now, Await has it compacted.
func (s *Scratch) Await(ctx context.Context, bytes int64) error {
	ctx, cancel := context.WithTimeoutCause(ctx, scratchTimeout, ErrNoScratchSpace)
	defer cancel()
	for s.used.Load()+bytes <= s.Limit() {
		if bytes <= s.volume.spare.Load() {
			return nil
		}
		s.volume.spaceWanted.Store(true)
		select {
		case <-time.After(scratchPollInterval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return ErrNoScratchSpace
}
