package capacity

import "math"

// MinHeadroom returns the smallest Headroom of any partition. It uses the last projections of the peers, so it is cheap
// enough to call for every command.
func (l *Ledger) LeastRoom() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	room := int64(math.MaxInt64)
	if own := l.heap.Usage; own.Limit > 0 {
		room = own.Limit - own.Live
	}
	for _, n := range l.nodes {
		if n.MemoryLimit > 0 && n != &l.self {
			room = min(room, n.MemoryLimit-n.memory)
		}
	}
	return room
}
