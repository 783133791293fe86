package wal

// Entries are retained until they have been archived, because the archiver reads them from the log. A slow archiver
// must never fill the volume, so the backlog is limited. Entries dropped because of these limits leave a gap in the
// archive.
const (
	// backlogVolumeDivisor limits the backlog to a tenth of the volume.
	backlogVolumeDivisor = 10
	// maxBacklogEntries limits the number of entries, each of which takes 12 bytes of memory.
	maxBacklogEntries = 5 << 20
)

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

// neededForArchive reports whether an otherwise obsolete segment must be retained for the archive. backlog is the total
// size of the obsolete segments.
func (m *fileManager) neededForArchive(segment uint64, backlog int64) bool {
	forArchive, forStandby := m.archiving.Load(), m.hasStandby.Load()
	if !forArchive && !forStandby || m.lowOnSpace() {
		return false
	}
	if u := m.usage.Load(); u != nil && uint64(backlog) > u.Total/backlogVolumeDivisor {
		return false
	}
	wanted, totalEntries := false, 0
	for _, g := range m.allGroups() {
		s, entries, ok := g.oldestUnarchived(forArchive, forStandby)
		wanted = wanted || ok && uint64(s) <= segment
		totalEntries += entries
	}
	return wanted && totalEntries <= maxBacklogEntries
}
