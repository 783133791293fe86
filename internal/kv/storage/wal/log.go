package wal

import (
	"io"
	"sync"
	"sync/atomic"
)

// Log is an open write-ahead log. Its methods are safe for concurrent use, but the writes of one partition must be
// appended in order.
type Log struct {
	opts      Options
	lock      io.Closer
	salt      uint64 // mixed into every record's CRC
	segments  segments
	newest    atomic.Uint32 // number of the active segment
	tailBytes atomic.Int64  // memory used by the cached entries of all groups

	groupsMu sync.RWMutex
	groups   map[uint32]*Group

	queueMu sync.Mutex
	queue   []queuedWrite // appended and not yet taken by the writer
	closed  bool          // Append is a no-op

	// appended and written count the bytes of the records passed to Append and of those the writer has added to a
	// segment.
	appended, written atomic.Int64
	accepted          atomic.Uint64 // see Progress

	wake    chan struct{} // signals that the queue is not empty
	quit    chan struct{} // closed by Close
	stopped chan struct{} // closed when the writer has exited
	failed  atomic.Pointer[error]

	syncMode       atomic.Int64 // a Sync
	tailUnverified atomic.Bool  // see Replica.TailUnverified
	// archiving is set by KeepForArchive, and hasStandby by KeepForStandby.
	archiving, hasStandby atomic.Bool

	closing  sync.Once
	closeErr error

	fileManager *fileManager
	stats       stats
	writer      *writer // set only for a manual log; otherwise private to the writer goroutine
}

// queuedWrite is a Write waiting for the writer.
type queuedWrite struct {
	*Write
	group       *Group // nil if the write has only node state
	generation  uint64
	truncations uint64 // the group's count if this write dropped entries, otherwise 0
}

// SetSync changes the sync policy, starting with the next batch.
func (l *Log) SetSync(s Sync) { l.syncMode.Store(int64(s)) }

// mode returns the sync policy.
func (l *Log) mode() Sync { return Sync(l.syncMode.Load()) }

// MarkTailVerified declares that no replica lost data when the log's tail was truncated (see Replica.TailUnverified).
// The next sync marker makes this persistent.
func (l *Log) MarkTailVerified() { l.tailUnverified.Store(false) }

// TailUnverified reports whether a torn tail was truncated and MarkTailVerified has not been called since.
func (l *Log) TailUnverified() bool { return l.tailUnverified.Load() }

// Group returns a partition's view of the log. Every call returns the same Group for the same partition.
func (l *Log) Group(partition uint32) *Group {
	l.groupsMu.RLock()
	g := l.groups[partition]
	l.groupsMu.RUnlock()
	if g != nil {
		return g
	}
	l.groupsMu.Lock()
	defer l.groupsMu.Unlock()
	if g = l.groups[partition]; g == nil {
		g = newGroup(l, partition)
		l.groups[partition] = g
	}
	return g
}

// allGroups returns all groups in unspecified order.
func (l *Log) allGroups() []*Group {
	l.groupsMu.RLock()
	defer l.groupsMu.RUnlock()
	gs := make([]*Group, 0, len(l.groups))
	for _, g := range l.groups {
		gs = append(gs, g)
	}
	return gs
}

// Append queues writes and returns without waiting for them to become durable. The writes of one call are written
// together, unless they span more than one segment. After a failure or Close, Append does nothing and no Done callback
// runs.
//
// It panics if entries would leave a gap in a partition's log, or if a payload is larger than MaxRecordBytes.
func (l *Log) Append(ws ...*Write) {
	l.queueMu.Lock()
	if l.closed {
		l.queueMu.Unlock()
		return
	}
	first := len(l.queue) == 0
	for _, w := range ws {
		if q, ok := l.admit(w); ok {
			l.queue = append(l.queue, q)
			l.appended.Add(encodedSize(w))
			l.accepted.Add(1)
		}
	}
	l.queueMu.Unlock()
	if first && l.opts.Manual != nil {
		l.opts.Manual(l.work)
	} else if first {
		select {
		case l.wake <- struct{}{}:
		default:
		}
	}
}

// admit makes a write visible to its group's readers. It returns false if the write must be dropped.
func (l *Log) admit(w *Write) (queuedWrite, bool) {
	if !w.affectsPartition() {
		return queuedWrite{Write: w}, true
	}
	g := l.Group(w.Partition)
	g.mu.Lock()
	defer g.mu.Unlock()
	before := g.truncations
	if !g.admit(w) {
		l.opts.Logger.Warn("dropped a write for a replica that is not on this node",
			"partition", w.Partition, "replica", w.Replica, "living", g.replica, "smallestAllowed", g.tombstone)
		return queuedWrite{}, false
	}
	g.append(w.Entries)
	q := queuedWrite{Write: w, group: g, generation: g.generation}
	if g.truncations != before {
		q.truncations = g.truncations
	}
	return q, true
}

// takeQueue returns the queued writes and reuses spare as the new, empty queue.
func (l *Log) takeQueue(spare []queuedWrite) []queuedWrite {
	l.queueMu.Lock()
	defer l.queueMu.Unlock()
	q := l.queue
	l.queue = spare[:0]
	return q
}

// rejectAppends turns all later calls to Append into no-ops.
func (l *Log) rejectAppends() {
	l.queueMu.Lock()
	defer l.queueMu.Unlock()
	l.closed = true
}

// Close flushes the queued writes, runs their Done callbacks, writes a final sync marker and unlocks the directory. If
// the log has failed, Close returns that error. It must not be called from a Done callback. Repeated calls return the
// same result.
func (l *Log) Close() error {
	l.closing.Do(func() {
		l.rejectAppends()
		close(l.quit)
		if l.writer != nil {
			l.drainManual()
		}
		<-l.stopped
		l.fileManager.stop()
		l.segments.close()
		l.closeErr = l.lock.Close()
		if failure := l.failed.Load(); failure != nil {
			l.closeErr = *failure
		}
	})
	return l.closeErr
}

// SnapshotDir returns the directory of the snapshot files.
func (l *Log) SnapshotDir() string { return l.opts.SnapshotDir }
