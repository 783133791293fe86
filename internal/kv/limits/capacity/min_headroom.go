package capacity

import (
	"math"
	"slices"
)

// MinHeadroom returns how many more bytes of live data fit in memory on the fullest node without waiting. It uses the last projections of
// the peers, so it is cheap enough to call for every command.
func (l *Ledger) MinHeadroom() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	headroom := int64(math.MaxInt64)
	if own := l.heap.Usage; own.Limit > 0 {
		headroom = own.Limit - own.Live + l.heap.spillable()
	}
	for _, n := range l.nodes {
		if n.MemoryLimit > 0 && n != &l.self {
			headroom = min(headroom, n.MemoryLimit-n.memory)
		}
	}
	return headroom
}

// MinStorage returns how much more the fullest volume can hold, beside the snapshots of its data. It is math.MaxInt64 if no volume has
// a known size.
func (l *Ledger) MinStorage(now int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	room := int64(math.MaxInt64)
	for _, n := range l.nodes {
		if g := n.storage(); g.limited {
			room = min(room, g.limit-g.used)
		}
	}
	return room
}

// AllSpill reports whether tiering is in use, and every node with a memory limit has it and has space for more values on its volume.
func (l *Ledger) AllSpill() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	spills := func(n *node) bool { return n.Tier.Enabled && !n.Tier.Full }
	for _, n := range l.nodes {
		if n.MemoryLimit > 0 && !spills(n) {
			return false
		}
	}
	return slices.ContainsFunc(l.nodes, spills)
}
