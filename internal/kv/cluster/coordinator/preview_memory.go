package coordinator

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// fullCachePercent is the share of its memory limit at which a node evicts keys.
const fullCachePercent = 98

// memoryForecast estimates the memory use of the nodes once all replicas have moved, and what a cache evicts to fit. It assumes that every
// node is like the one with the smallest limit, because new nodes have not reported theirs. It ignores nodes with tiering.
type memoryForecast struct {
	limit    uint64  // 0 for no limit
	overhead float64 // memory for each byte of keys and values
	held     map[string][]*group
	evicted  map[*group]float64 // share of the evictable bytes
}

// newMemoryForecast returns the forecast for an assignment of the view's groups.
func newMemoryForecast(v *view, assignment [][]string) *memoryForecast {
	f := &memoryForecast{overhead: 1, held: map[string][]*group{}, evicted: map[*group]float64{}}
	var used, bytes uint64
	for _, n := range v.sortedNodes() {
		if s := n.status; s.MemoryLimit > 0 && !s.HasTiering() {
			if used += s.MemoryUsed; f.limit == 0 || s.MemoryLimit < f.limit {
				f.limit = s.MemoryLimit
			}
			for _, r := range s.Replicas {
				bytes += r.Bytes
			}
		}
	}
	if bytes > 0 {
		f.overhead = float64(used) / float64(bytes)
	}
	for i, g := range v.groups {
		for _, id := range assignment[i] {
			f.held[id] = append(f.held[id], g)
		}
	}
	for i, g := range v.groups {
		f.makeRoom(assignment[i], g, 0, f.limit/100*fullCachePercent)
	}
	return f
}

// evictedBytes returns how much of a partition would be evicted.
func (f *memoryForecast) evictedBytes(g *group) uint64 {
	return uint64(f.evicted[g] * float64(g.evictableBytes()))
}

// memoryOf returns the memory of some partitions, and the part of it that can still be evicted.
func (f *memoryForecast) memoryOf(groups ...*group) (used, evictable uint64) {
	for _, g := range groups {
		used += uint64(f.overhead * float64(g.bytes()-f.evictedBytes(g)))
		evictable += uint64(f.overhead * float64(g.evictableBytes()-f.evictedBytes(g)))
	}
	return used, evictable
}

// makeRoom evicts keys until the partitions of each node, and some copies of one of them, take at most ceiling bytes.
func (f *memoryForecast) makeRoom(nodes []string, copied *group, copies int, ceiling uint64) {
	for _, id := range nodes {
		used, evictable := f.memoryOf(slices.Concat(f.held[id], slices.Repeat([]*group{copied}, copies))...)
		if f.limit == 0 || used <= ceiling || evictable == 0 {
			continue
		}
		share := min(float64(used-ceiling)/float64(evictable), 1)
		for _, g := range f.held[id] {
			f.evicted[g] += share * (1 - f.evicted[g])
		}
	}
}

// merge reports whether the nodes of a child have the memory to merge it, and accounts for the keys that this evicts.
func (f *memoryForecast) merge(child *group, nodes []string, mayEvict bool) bool {
	size, _ := f.memoryOf(child)
	for _, id := range nodes {
		s := cluster.NodeStatus{MemoryLimit: f.limit}
		if s.MemoryUsed, s.MemoryEvictable = f.memoryOf(f.held[id]...); !hasMemoryToMerge(&s, mergeCopies*size, mayEvict) {
			return false
		}
	}
	f.makeRoom(nodes, child, mergeCopies, mergeCeiling(f.limit))
	return true
}
