package wal

// Entries that are to be archived elsewhere stay until they are: the log is what they are read from.
// But whoever archives them must never be the reason for a full volume, so there are limits, and what
// is dropped by them is missing in the archive.
const (
	// backlogShare is which part of the volume they may take: a tenth.
	backlogShare = 10
	// backlogEntries is how many there may be: each takes 12 bytes of memory.
	backlogEntries = 5 << 20
)

// KeepForArchive says whether entries are archived. If so, those of a partition stay until Archived
// says that they are.
func (l *Log) KeepForArchive(on bool) { l.archiving.Store(on) }

// Archived says that the entries up to an index need not be kept for the archive any more.
func (g *Group) Archived(index uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.archived = max(g.archived, index)
}

// unarchived returns the oldest segment with entries that are not archived, and how many entries
// are read from segments.
func (g *Group) unarchived() (segment uint32, entries int, ok bool) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	index := max(g.archived+1, g.first)
	var at location
	switch {
	case index > g.last():
	case index < g.tailFirst:
		at = *g.filed.at(int(index - g.first))
	default:
		at = g.tail.at(int(index - g.tailFirst)).at
	}
	return at.segment, g.filed.len(), at.segment != 0
}

// keepsForArchive tells whether a segment that nothing else needs must stay. backlog is how many
// bytes of such segments there are.
func (k *keeper) keepsForArchive(segment uint64, backlog int64) bool {
	if !k.archiving.Load() || k.isShort() {
		return false
	}
	if u := k.usage.Load(); u != nil && uint64(backlog) > u.Total/backlogShare {
		return false
	}
	wanted, all := false, 0
	for _, g := range k.allGroups() {
		s, entries, ok := g.unarchived()
		wanted = wanted || ok && uint64(s) <= segment
		all += entries
	}
	return wanted && all <= backlogEntries
}
