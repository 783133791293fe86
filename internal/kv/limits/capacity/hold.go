package capacity

// A hold sets memory aside for work on this node that needs it besides the data, such as the snapshots of a backup.
// The node reports its holds, so the leaders evict to make room for them, and it compacts its garbage as if they were data.
// Holds never cause a write to be refused.

// Hold sets memory aside until release is called, which must happen once. The memory is available when HoldsAreFree returns true.
func (l *Ledger) Hold(bytes int64) (release func()) {
	l.addHeld(bytes)
	return func() { l.addHeld(-bytes) }
}

func (l *Ledger) addHeld(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heap.held += bytes
	l.self.Held, l.stale = l.heap.held, true
	l.heap.publishSpill()
}

// HoldsAreFree reports whether eviction and compaction have made room for all holds.
func (l *Ledger) HoldsAreFree() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := &l.heap
	if h.Limit == 0 || h.Live+h.Garbage+h.held <= h.Limit {
		return true
	}
	// A full node always has some garbage beyond its limit.
	return h.Live+h.held <= h.Limit && h.isCompact() && !h.isExhausted()
}
