package capacity

import "github.com/ringkv/ringkv/internal/kv/limits/budget"

// A write needs memory on every replica while it is logged and applied, and again when it is replayed. That *working memory* may come
// from the part of a pod above the data limit, and from most of what the data does not use. Nodes do not report the size of their pods, so
// a leader assumes that the others have the same proportions as its own.

// MinWorkingBytes is the working memory that every node has.
const MinWorkingBytes = 16 << 20

// SpareBytes returns the working memory that a full node has, given its data limit and the limit of its Go runtime. It returns 0 if the
// node lacks either limit, and so is not known to be in a pod.
func SpareBytes(dataLimit, runtimeLimit int64) int64 {
	return spareBytes(dataLimit, dataLimit, runtimeLimit)
}

func spareBytes(limit, ownLimit, runtimeLimit int64) int64 {
	if ownLimit == 0 || runtimeLimit == 0 {
		return 0
	}
	pod := max(runtimeLimit/9*10, ownLimit/3*4) // the user may have lowered either limit
	above := float64(limit) * float64(pod-ownLimit) / float64(ownLimit)
	return max(int64(above)-budget.ProcessBytes, MinWorkingBytes)
}

func workingBytes(spare, free int64) int64 { return spare + max(free, 0)/4*3 }

// WorkingBytes returns the working memory that this node has now, which is less than its spare memory while it is above its limit.
func (l *Ledger) WorkingBytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	spare := SpareBytes(l.heap.Limit, l.heap.runtimeLimit)
	if spare == 0 {
		return budget.Unlimited
	}
	free := l.heap.Limit - l.heap.Live
	return workingBytes(spare, free) + min(free, 0)
}

// CheckWorking decides whether the nodes of a partition have the working memory for a write that also adds growth bytes of data. A refusal
// has that memory as its Growth, and what the node has as its Limit.
func (l *Ledger) CheckWorking(now int64, partition uint32, bytes, growth int64) Verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	for _, n := range l.nodes {
		g := n.memoryGauge()
		spare := spareBytes(g.limit, l.heap.Limit, l.heap.runtimeLimit)
		if !g.limited || spare == 0 || !n.replicates(partition) {
			continue
		}
		room := workingBytes(spare, g.limit-g.used-g.unspilled-growth)
		if bytes > room {
			return Verdict{Outcome: Refuse, Resource: Working, Node: n.Name, Absent: n.absent, Growth: bytes, Limit: room}
		}
	}
	return Verdict{}
}

// ReserveLasting decides whether the nodes of a partition can take the data of a write that works on a full node. Such data may take them
// above their limit, but by at most half of what their pods have there. An admitted write counts as in flight, as with Admit.
func (l *Ledger) ReserveLasting(now int64, partition uint32, bytes int64) Verdict {
	if l.TryReserve(partition, bytes) {
		return Verdict{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	for _, n := range l.nodes {
		g := n.memoryGauge()
		spare := spareBytes(g.limit, l.heap.Limit, l.heap.runtimeLimit)
		room := max(g.limit+spare/2-g.used-n.inFlight, 0)
		if g.limited && spare > 0 && n.replicates(partition) && bytes > room {
			return Verdict{Outcome: Refuse, Resource: Working, Node: n.Name, Absent: n.absent, Growth: bytes, Limit: room}
		}
	}
	l.reserve(partition, bytes)
	return Verdict{}
}
