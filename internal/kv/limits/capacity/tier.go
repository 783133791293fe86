package capacity

import (
	"slices"
	"sync/atomic"
)

// A node with tiering spills values to its volume to stay at spillAbove percent of its memory limit. Each node does that by itself,
// so its memory does not follow the size of a partition's leader, and it counts as full only when spilling frees nothing more.
// A write that needs more than that keeps free is announced as for eviction, by a claim or as wanted, and waits while the node spills
// below its usual target.
const (
	spillAbove = 85
	// Above urgentSpillAbove percent, the node also spills values that are in use, and recalls none.
	urgentSpillAbove = 92
	// Above behindAbove percent, its leaders admit no writes and its replicas apply none, until spilling has caught up.
	behindAbove = 95
	// Writes may count on 1/spillableShare of the limit being spilled after they are applied. A write that adds more than that does so
	// only when it is overdue.
	spillableShare = 8
)

// Tier describes a node's tiering to its peers.
type Tier struct {
	Enabled bool
	// Full is set if the volume has no space for more values.
	Full bool
	// Spillable is the memory that spilling is expected to free.
	Spillable int64
	// ColdLimit is the size of the cold data above which keys are evicted, if a policy allows that. 0 means no limit.
	ColdLimit int64
}

// tiering is this node's state for spilling.
type tiering struct {
	enabled bool
	floor   int64 // see SetSpillFloor
	restsAt int64 // see SetSpillRest
	// incoming is what writes were about to add to this node at the last tick, including those that wait for room.
	incoming int64
	// These are read without the lock.
	needsSpill, isBehind atomic.Bool
	margin               atomic.Int64 // the part of the memory limit that the heap has no space for
}

// Spill is the memory of a node with tiering, in bytes.
type Spill struct {
	// Used includes the holds. Values are spilled above Target, and more aggressively above Urgent.
	Used, Target, Urgent int64
	Limit                int64 // 0: none
}

func (h *heap) spill() Spill {
	limit := h.Limit
	if h.runtimeLimit > 0 { // spilled values are garbage until the next collection, as in a cache
		limit = max(min(limit, h.cacheSpace()), limit/2)
	}
	room := max(limit-limit/50-h.tiering.incoming, 0) // with a margin, so that other writes do not take it first
	s := Spill{Used: h.Live + h.held, Target: min(limit/100*spillAbove, room), Urgent: limit / 100 * urgentSpillAbove, Limit: limit}
	if h.frozen == 0 { // spilling what a snapshot pins would admit the write without freeing any memory
		s.Urgent = min(s.Urgent, room)
	}
	return s
}

// spillsForWrite reports whether a write needs memory that this node has yet to spill.
func (h *heap) spillsForWrite() bool {
	s := h.spill()
	return h.tiering.enabled && s.Limit > 0 && h.tiering.incoming > s.Limit/spillableShare && s.Used+h.tiering.incoming > s.Limit
}

func (h *heap) publishSpill() {
	if t := &h.tiering; t.enabled {
		s := h.spill()
		t.margin.Store(h.Limit - s.Limit)
		t.needsSpill.Store(s.Limit > 0 && s.Used > max(s.Target, t.floor+s.Limit/100, min(t.restsAt+s.Limit/100, s.Urgent)))
		t.isBehind.Store(s.Limit > 0 && s.Used > max(s.Limit/100*behindAbove, t.floor+s.Limit/50))
	}
}

func (h *heap) spillable() int64 {
	if !h.tiering.enabled {
		return 0
	}
	return coarse(min(max(h.Live+h.held-h.tiering.floor, 0), h.Limit/spillableShare))
}

// EnableTiering declares that this node spills values.
func (l *Ledger) EnableTiering() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heap.tiering.enabled, l.self.Tier.Enabled, l.stale = true, true, true
}

// SetSpillFloor records the memory use below which spilling has made no progress, or 0 if it has reached its target. volumeIsFull is set
// if it cannot spill at all.
func (l *Ledger) SetSpillFloor(floor int64, volumeIsFull bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if volumeIsFull {
		floor = maxReportedSize
	}
	if t := &l.heap.tiering; floor != t.floor {
		t.floor, l.self.Tier.Full, l.stale, l.credit = floor, volumeIsFull, true, 0
		l.heap.publishSpill()
	}
}

// SetSpillRest records the memory use at which spilling pauses above its target, or 0. Unlike a floor, that may leave values which an
// urgent attempt would take, so it only saves attempts and refuses no write.
func (l *Ledger) SetSpillRest(used int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heap.tiering.restsAt = used
	l.heap.publishSpill()
}

// evictColdAbove is the percentage of the value files' limit that a cache may fill. The rest is for dead values.
const evictColdAbove = 80

// SetValueLimit records the size up to which the value files may grow.
func (l *Ledger) SetValueLimit(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if limit := coarse(min(bytes, maxReportedSize) / 100 * evictColdAbove); limit != l.self.Tier.ColdLimit {
		l.self.Tier.ColdLimit, l.stale = limit, true
	}
}

// ColdExcess returns how many bytes a partition that this node leads must evict to make room in the value files of any node. Evicting
// for memory instead would free only a stub for each value, and so delete far too much.
func (l *Ledger) ColdExcess(now int64, partition uint32) (excess int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := l.replicas[partition]
	if own == nil || own.Cold == 0 || own.Estimated {
		return 0
	}
	l.project(now)
	for _, n := range l.nodes {
		spared, isSpared := n.precedence.spares(own.Eviction.Outlook)
		if isSpared || n.coldExcess() <= 0 || !n.replicates(partition) {
			continue
		}
		part := int64(float64(n.coldExcess()) * float64(own.Cold) / float64(max(n.cold-spared.cold, 1)))
		if spared.bytes > 0 {
			part = min(part, own.Cold/stepShare+1)
		}
		excess = max(excess, part)
	}
	return excess
}

// coldExcess returns how far the node's cold data exceeds what a cache may fill.
func (n *node) coldExcess() int64 {
	if n.Tier.ColdLimit == 0 || n.absent {
		return 0
	}
	return n.cold - n.Tier.ColdLimit
}

// CannotSpill reports whether a node that replicates the partition is short of memory because its value files are full.
func (l *Ledger) CannotSpill(partition uint32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.nodes, func(n *node) bool { return n.Tier.Full && n.isCrowded() && n.replicates(partition) })
}

// awaitsCleaner reports whether g is the volume of a cache, on which eviction and the cleaner will make room for a write. Once the value
// files are within their limit, the volume has space for two snapshots of a full memory.
func (n *node) awaitsCleaner(g gauge, growth int64) bool {
	return g.resource == Storage && n.evictable > 0 && n.cold > 0 && n.Tier.ColdLimit > 0 && !n.absent && growth < n.MemoryLimit/spillableShare
}

// LacksColdSpace returns the name of a node whose value files could not hold its data if a partition that this node leads had that
// much cold data, or "".
func (l *Ledger) LacksColdSpace(now int64, partition uint32, cold int64) (node string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if own := l.replicas[partition]; own != nil {
		cold -= own.Cold
	}
	l.project(now)
	for _, n := range l.nodes {
		if limit := n.Tier.ColdLimit / evictColdAbove * 100; limit > 0 && !n.absent && n.cold+cold > limit && n.replicates(partition) {
			return n.Name
		}
	}
	return ""
}

// Spill returns the node's memory use and the thresholds for spilling.
func (l *Ledger) Spill() Spill {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.heap.spill()
}

// Unlendable returns the part of the memory limit that requests and replies cannot borrow. In a small container, a node with tiering
// stays below its limit because the process needs the rest. It takes no lock.
func (l *Ledger) Unlendable() uint64 { return l.Footprint() + uint64(l.heap.tiering.margin.Load()) }

// NeedsSpill reports whether spilling should run now. It takes no lock.
func (l *Ledger) NeedsSpill() bool { return l.heap.tiering.needsSpill.Load() }

// IsSpillBehind reports whether writes must wait for spilling. It takes no lock.
func (l *Ledger) IsSpillBehind() bool { return l.heap.tiering.isBehind.Load() }

// Resize records the sizes of a local replica whose values have moved. It uses only Partition, Data, Cold and Live of r.
func (l *Ledger) Resize(r Replica, garbage int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if own := l.replicas[r.Partition]; own != nil {
		l.heap.add(own, -1)
		own.Data, own.Cold, own.Live, own.garbage.Bytes, l.stale = r.Data, r.Cold, r.Live, garbage, true
		l.heap.add(own, 1)
		l.heap.publish()
	}
}

// follow projects r, a replica on node n, at the size of its leader.
func (n *node) follow(r, lead *Replica) {
	if n.Tier.Enabled {
		r.Cold = max(lead.Data+lead.Cold-r.Data, 0)
	} else {
		data := max(lead.Data+lead.Cold-r.Cold, 0)
		r.Live, r.Data = liveAt(r, data), data
	}
}

// retained returns the part of a node's memory that spilling will not free. The keys of an absent node with tiering have an unknown size.
func (n *node) retained(memory int64) int64 {
	if n.absent && n.Tier.Enabled {
		return 0
	}
	return max(memory-n.Tier.Spillable, 0)
}

// canSpill reports whether spilling is expected to free more of the node's memory. Only trying tells how much. A node that has reached
// its floor gains up to a fiftieth of its limit before it tries again.
func (n *node) canSpill() bool { return !n.absent && n.Tier.Spillable > n.MemoryLimit/50 }
