package capacity

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
)

// With an eviction policy, the leaders keep each node at evictAbove percent of its memory limit. The memory that other data
// leaves is divided among the node's partitions by weight, and a leader evicts what exceeds its smallest share on any node.
//
// A partition's weight is the size that its evictable keys would have without its recent evictions. Evicting therefore does not
// change the shares, so leaders that act on late reports do not evict too much. And a partition that is written to gains on an
// idle one until both lose keys at the same rate, as if the node had a single pool of keys. See also precedence.go.
const (
	evictAbove = 98
	// Above urgentAbove percent, a partition with queued writes evicts one percent of the limit at a time even within its share,
	// because the leaders of other partitions may be unable to evict.
	urgentAbove = 99
	// Writes do not take a node above overLimitAbove percent, but a lowered limit does. A partition with queued writes then gives the
	// other leaders maxStalledTicks to react, or it would evict all its keys in their place.
	overLimitAbove = 101
	// Below keepBelow percent, no partition evicts, whatever its share.
	keepBelow = 95
)

// Eviction describes what a replica can evict, in bytes.
type Eviction struct {
	// Enabled is set if any database has a policy.
	Enabled bool
	// Bytes is the size of the keys that may be evicted, and Turnover is the size of the keys evicted recently.
	Bytes, Turnover int64
	// Outlook is set only by a leader.
	Outlook eviction.Outlook
}

func (e Eviction) weight() int64 {
	if e.Bytes == 0 {
		return 0
	}
	return e.Bytes + e.Turnover
}

// SetEviction records what a local replica can evict.
func (l *Ledger) SetEviction(partition uint32, e Eviction) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := l.replicas[partition]
	if own == nil || own.Eviction == e {
		return
	}
	l.heap.add(own, -1)
	own.Eviction, l.stale = e, true
	l.heap.add(own, 1)
}

// HasEvictionPolicy reports whether any replica on this node has a policy that allows eviction.
func (l *Ledger) HasEvictionPolicy() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.replicas {
		if r.Eviction.Enabled {
			return true
		}
	}
	return false
}

// Excess returns how many bytes a partition that this node leads must evict. It is not positive if there is enough memory.
func (l *Ledger) Excess(now int64, partition uint32, hasWrites bool) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := l.replicas[partition]
	if own == nil || own.Estimated || l.credit > 0 && !l.nearlyFull && !slices.ContainsFunc(l.nodes, (*node).isCrowded) {
		return 0
	}
	l.project(now)
	share := int64(math.MaxInt64)
	for _, n := range l.nodes {
		if n.isCrowded() && n.replicates(partition) {
			share = min(share, n.cacheShare(own.Eviction, hasWrites))
		}
	}
	return own.Eviction.Bytes - share
}

// cacheShare returns how many evictable bytes a partition may keep on a crowded node.
func (n *node) cacheShare(own Eviction, hasWrites bool) int64 {
	spared, isSpared := n.precedence.spares(own.Outlook)
	if isSpared || n.evictionWeight <= spared.weight {
		return math.MaxInt64
	}
	share := int64(float64(n.cacheRoom()-spared.bytes) * float64(own.weight()) / float64(n.evictionWeight-spared.weight))
	if hasWrites && n.isEvictionUrgent() {
		share = min(share, own.Bytes-n.MemoryLimit/100)
	}
	if spared.bytes > 0 {
		share = max(share, own.Bytes-own.Bytes/stepShare-1)
	}
	return share
}

// isEvictionUrgent reports whether a partition with queued writes must evict even within its share.
func (n *node) isEvictionUrgent() bool {
	if n.isOverLimit() {
		return n.overLimitTicks >= maxStalledTicks
	}
	return n.memory+n.inFlight >= n.MemoryLimit/100*urgentAbove
}

func (n *node) isOverLimit() bool {
	return n.MemoryLimit > 0 && n.memory > n.MemoryLimit/100*overLimitAbove
}

// tickEviction counts the ticks for which eviction has failed to make room.
func (n *node) tickEviction() {
	n.precedence.tick(n.evictable, n.needsEviction())
	if n.overLimitTicks++; !n.isOverLimit() {
		n.overLimitTicks = 0
	}
}

// cacheRoom returns the memory that the node has for evictable keys.
func (n *node) cacheRoom() int64 {
	available := max(n.MemoryLimit/100*evictAbove-n.inFlight-n.Held-n.wanted-(n.memory-n.evictable), 0)
	return available - min(n.CacheMargin, available/2) // other data must not displace the whole cache while memory is free
}

// needsEviction reports whether the node has more evictable keys than its memory or its value files have room for.
func (n *node) needsEviction() bool {
	return n.isCrowded() && n.evictable > n.cacheRoom() || n.coldExcess() > 0
}

// EvictionThreshold returns the memory use above which this node evicts while it is idle, if other bytes cannot be evicted.
func (l *Ledger) EvictionThreshold(other int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.self.MemoryLimit == 0 {
		return math.MaxInt64
	}
	full := l.self.MemoryLimit / 100 * evictAbove
	return full - min(l.self.CacheMargin, max(full-other, 0)/2)
}

// isCrowded reports whether the node is full enough to evict. Spilling comes first, because evicting a cold key frees only a stub.
func (n *node) isCrowded() bool {
	return n.MemoryLimit > 0 && !n.canSpill() && n.memory+n.inFlight+n.Held+n.wanted+n.CacheMargin >= n.MemoryLimit/100*keepBelow
}

// cannotKeep reports whether a large write exceeds the memory that evicting all keys would free. If it were admitted, it would
// empty the cache, and then be evicted itself.
func (g gauge) cannotKeep(d Demand) bool {
	bytes := d.Growth + d.Net
	return g.evicts && bytes > g.limit/100 && g.used-g.freeable()+bytes >= g.limit/100*evictAbove
}

// CheckFit decides whether the parts of a large transaction would fit in memory after eviction. It reserves nothing.
func (l *Ledger) CheckFit(now int64, demands []Demand, u Urgency) (worst Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	for _, n := range l.nodes {
		sum, _ := n.sum(demands)
		if g := n.memoryGauge(); g.limited && g.cannotKeep(sum) {
			if v := n.checkGauge(g, sum, u); v.Outcome > worst.Outcome {
				worst = v
			}
		}
	}
	return worst
}
