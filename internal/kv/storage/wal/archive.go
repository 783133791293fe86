package wal

import "sync/atomic"

// Entries are retained until they have been archived, because the archiver reads them from the log. A slow archiver
// must never fill the volume, so the backlog is limited, and is dropped when the node needs the space; see SetTrimming.
// Dropped entries leave a gap in the archive.
const (
	// The backlog may grow until only 1/backlogVolumeDivisor of the volume is free, and at least to that size.
	backlogVolumeDivisor = 10
	// maxBacklogEntries limits the number of entries, each of which takes 12 bytes of memory.
	maxBacklogEntries = 5 << 20
)

// Backlog describes the segments that only the archive or a standby needs.
type Backlog struct {
	// Bytes is their size, and Limit the size at which the oldest are dropped. Limit is 0 if the size of the volume is unknown.
	Bytes, Limit int64
	// Dropped is the size of those that were deleted although they were needed, since the log was opened.
	Dropped int64
}

// backlog is the file manager's record of the Backlog.
type backlog struct {
	bytes, dropped atomic.Int64
	isDropping     bool // it has been logged
}

// Backlog returns the state of the retention, as of the last change of the log's files.
func (l *Log) Backlog() Backlog {
	m := l.fileManager
	bytes := m.backlog.bytes.Load()
	return Backlog{Bytes: bytes, Limit: m.backlogLimit(bytes), Dropped: m.backlog.dropped.Load()}
}

func (m *fileManager) backlogLimit(bytes int64) int64 {
	u := m.usage.Load()
	if u == nil {
		return 0
	}
	share := int64(u.Total / backlogVolumeDivisor)
	return max(share, bytes+int64(u.Free)-share)
}

// KeepForArchive enables or disables retention for the archive. While it is enabled, a partition's entries are retained
// until MarkArchived covers them.
func (l *Log) KeepForArchive(on bool) { l.archiving.Store(on) }

// MarkArchived records that the entries up to index no longer need to be retained for the archive.
func (g *Group) MarkArchived(index uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.archived = max(g.archived, index)
}

// ResetArchived undoes MarkArchived.
func (g *Group) ResetArchived() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.archived = 0
}

// KeepForStandby is like KeepForArchive for a standby cluster that reads the log directly. The same limits apply.
func (l *Log) KeepForStandby(on bool) { l.hasStandby.Store(on) }

// MarkReplicated records that the entries up to index no longer need to be retained for a standby.
func (g *Group) MarkReplicated(index uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.replicated = index
}

// oldestUnarchived returns the oldest segment that holds entries which the archive or the standby lacks, and the number of entries
// that are on disk only.
func (g *Group) oldestUnarchived(forArchive, forStandby bool) (segment uint32, entries int, ok bool) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	done := g.archived
	if forStandby && (!forArchive || g.replicated < done) {
		done = g.replicated
	}
	index := max(done+1, g.first)
	var at location
	switch {
	case index > g.last():
	case index < g.tailFirst:
		at = *g.onDisk.at(int(index - g.first))
	default:
		at = g.tail.at(int(index - g.tailFirst)).at
	}
	return at.segment, g.onDisk.len(), at.segment != 0
}

// retains reports whether an otherwise obsolete segment must be kept for the archive or a standby. obsolete is the total size of
// the obsolete segments, and freed the size of the segments deleted since the volume was measured.
func (m *fileManager) retains(s *segment, obsolete, freed int64) bool {
	forArchive, forStandby := m.archiving.Load(), m.hasStandby.Load()
	if !forArchive && !forStandby {
		return false
	}
	wanted, entries := false, 0
	for _, g := range m.allGroups() {
		oldest, onDisk, ok := g.oldestUnarchived(forArchive, forStandby)
		wanted, entries = wanted || ok && uint64(oldest) <= s.number, entries+onDisk
	}
	limit, why := m.backlogLimit(obsolete+freed), ""
	switch {
	case !wanted:
		m.backlog.isDropping = false
		return false
	case m.lowOnSpace() || limit > 0 && obsolete > limit:
		why = "the volume has no space for them"
	case entries > maxBacklogEntries:
		why = "there are too many of them"
	default:
		return true
	}
	if m.backlog.dropped.Add(s.size()); !m.backlog.isDropping {
		m.backlog.isDropping = true
		m.opts.Logger.Warn("dropping log entries that the archive or the standby still needs", "reason", why, "bytes", obsolete)
	}
	return false
}
