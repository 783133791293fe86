package capacity

import "math"

// LeastRoom is Room for any partition. It is cheap enough to ask for every command: it takes the peers as they were last projected.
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
