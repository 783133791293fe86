package keystats

import (
	"maps"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// sampledKeys is about how many keys an estimate visits, which takes a millisecond or two.
	sampledKeys = 4096
	// minSampleHits is how often a partial sample must have met a group to tell its size.
	minSampleHits = 4
	// sizeMaxAge is how long an estimate is kept, unless the number of keys changes by a tenth.
	sizeMaxAge = int64(30 * time.Second)
	// peakMaxAge is how long an estimate outlasts its keys. That is as long as the commands that wrote them count as recent.
	peakMaxAge = 2 * loadWindow
)

// GroupSizes estimates the largest group that a rule would form. Keys that no rule places are spread evenly, so the start of any
// partition is a uniform sample of them. The zero value is ready for use, and it is safe for concurrent use.
type GroupSizes struct {
	mu        sync.Mutex
	byRule    map[string]cluster.GroupSize
	keys      int   // in the store when byRule was emptied
	expiresAt int64 // monotonic
	peaks     map[string]peak
}

// peak is the largest recent estimate for a rule. Without it, a prefix would look harmless after its keys were deleted.
type peak struct {
	cluster.GroupSize
	expiresAt int64
}

// Estimate sets the sizes of the rules from the store of a local partition. The caller must hold its read lock.
func (g *GroupSizes) Estimate(rules []cluster.RuleTraffic, st *store.Store, now int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if keys := st.Len(); g.byRule == nil || now >= g.expiresAt || max(keys-g.keys, g.keys-keys) > g.keys/10 {
		g.byRule, g.keys, g.expiresAt = map[string]cluster.GroupSize{}, keys, now+sizeMaxAge
	}
	if maps.DeleteFunc(g.peaks, func(_ string, p peak) bool { return now >= p.expiresAt }); g.peaks == nil {
		g.peaks = map[string]peak{}
	}
	for i, r := range rules {
		size, known := g.byRule[r.Rule]
		if !known {
			size = largestGroup(st, r.Rule)
			g.byRule[r.Rule] = size
		}
		if size.Keys >= g.peaks[r.Rule].Keys/2 {
			g.peaks[r.Rule] = peak{size, now + peakMaxAge}
		}
		rules[i].Largest = new(g.peaks[r.Rule].GroupSize)
	}
}

type sampledGroup struct{ keys, bytes, largestKey int64 }

func largestGroup(st *store.Store, rule string) cluster.GroupSize {
	layout, _ := ring.Grouped(rule)
	groups, all := map[string]sampledGroup{}, int64(0)
	var top sampledGroup
	next := st.Scan(0, sampledKeys, func(key []byte, it store.Item) bool {
		if ring.HasDatabasePrefix(key) {
			return true
		}
		all++
		if name := layout.Group(key); name != nil {
			g, size := groups[string(name)], st.SizeOf(key, it)
			g = sampledGroup{g.keys + 1, g.bytes + size, max(g.largestKey, size)}
			if groups[string(name)] = g; g.keys > top.keys {
				top = g
			}
		}
		return true
	})
	scale := float64(ring.Slots) / float64(st.Slots.Range().Len())
	if next != 0 {
		scale *= store.CursorEnd / float64(next)
	}
	if top.keys == 0 || scale > 1 && top.keys < minSampleHits {
		return cluster.GroupSize{}
	}
	// One large key, such as the list of a queue, does not stand for others.
	bytes := float64(top.bytes-top.largestKey)*scale + float64(top.largestKey)
	return cluster.GroupSize{Keys: uint64(float64(top.keys) * scale), Bytes: uint64(bytes), Share: float64(top.keys) / float64(all)}
}
