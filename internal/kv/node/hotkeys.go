package node

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

const (
	// The first exactCallsPerPeriod calls in each exactPeriod are all counted. After that, one in sampleRate is, and
	// the others cost almost nothing.
	exactCallsPerPeriod = 50
	exactPeriod         = int64(100 * time.Millisecond)
	sampleRate          = 64
	// statsWindow is the length of a counting window. The current and the previous window are kept.
	statsWindow = int64(10 * time.Second)
	// Limits on the keys that are tracked per window, counted per call, and reported.
	maxTrackedKeys, maxKeysPerCall, maxHotKeys = 10_000, 100, 100
)

// keyStats counts key accesses by clients. It samples under load, which still finds hot keys quickly.
type keyStats struct {
	rate        uint32       // one in this many calls is counted while sampling
	sampleUntil atomic.Int64 // monotonic time at which sampling ends

	mu sync.Mutex
	// Counts for the current and the previous window, by stored key name. Guarded by mu.
	current, previous             map[string]keyCounts
	windowStart, previousDuration int64 // monotonic nanoseconds
	// counted is the number of calls counted since countedSince. Guarded by mu.
	counted      int
	countedSince int64
	slots        cluster.SlotHeat // guarded by mu
	load         load             // guarded by mu
}

// keyCounts holds the exact and the sampled numbers of reads and writes of a key.
type keyCounts struct{ exact, sampled [2]int }

const reads, writes = 0, 1

// estimate returns the estimated numbers of reads and writes, and whether the key was seen more than once.
func (u *keyCounts) estimate(every int) (times [2]int, often bool) {
	samples := u.sampled[reads] + u.sampled[writes]
	if samples == 1 {
		every = 1 // a single sample may come from a rarely used key
	}
	for kind := range times {
		times[kind] = u.exact[kind] + every*u.sampled[kind]
	}
	return times, u.exact[reads]+u.exact[writes]+samples > 1
}

// record counts the keys of a client's call, unless sampling skips it.
func (h *keyStats) record(c *command.Call, now int64) {
	weight := 1 // number of calls that this one represents
	if now < h.sampleUntil.Load() {
		if rand.Uint32N(h.rate) != 0 {
			return
		}
		weight = int(h.rate)
	}
	if !c.Spec.HasKeys() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rotate(now)
	if now-h.countedSince >= exactPeriod {
		h.counted, h.countedSince = 0, now
	}
	if h.counted++; h.counted == exactCallsPerPeriod {
		h.sampleUntil.Store(h.countedSince + exactPeriod)
	}
	seen := 0
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		bucket := int(ring.Slot(key)) * cluster.HeatRanges / ring.Slots
		u, known := h.current[string(key)]
		kind, slots := reads, &h.slots.Reads
		if c.Spec.IsWrite() {
			kind, slots = writes, &h.slots.Writes
		}
		slots[bucket] += uint64(weight)
		if weight > 1 {
			u.sampled[kind]++
		} else {
			u.exact[kind]++
		}
		if known || len(h.current) < maxTrackedKeys {
			h.current[string(key)] = u
		}
		seen++
		return seen == maxKeysPerCall
	})
}

// rotate starts a new window if the current one has ended.
func (h *keyStats) rotate(now int64) {
	age := now - h.windowStart
	if h.current != nil && age < statsWindow {
		return
	}
	h.previous, h.previousDuration = h.current, age
	if h.current == nil || age >= 2*statsWindow { // idle for a whole window
		h.previous, h.previousDuration = nil, 0
	}
	h.current, h.windowStart = map[string]keyCounts{}, now
}

// hottest returns the most used keys of the current and the previous window.
func (h *keyStats) hottest(now int64) []cluster.HotKey {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rotate(now)
	all := map[string]keyCounts{}
	for _, window := range []map[string]keyCounts{h.current, h.previous} {
		for key, u := range window {
			sum := all[key]
			for kind := range u.exact {
				sum.exact[kind] += u.exact[kind]
				sum.sampled[kind] += u.sampled[kind]
			}
			all[key] = sum
		}
	}
	seconds := max(time.Duration(now-h.windowStart+h.previousDuration).Seconds(), 1)
	rate := func(counted int) float64 { return float64(counted) / seconds }
	keys := make([]cluster.HotKey, 0, len(all))
	for stored, u := range all {
		times, often := u.estimate(int(h.rate))
		if !often {
			continue
		}
		database, name := ring.ParseStoredKey([]byte(stored))
		keys = append(keys, cluster.HotKey{Key: name, Database: database, Reads: rate(times[reads]), Writes: rate(times[writes])})
	}
	slices.SortFunc(keys, func(a, b cluster.HotKey) int {
		return cmp.Or(cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes), slices.Compare(a.Key, b.Key), cmp.Compare(a.Database, b.Database))
	})
	return keys[:min(len(keys), maxHotKeys)]
}

// HotKeys implements cluster.HotKeyInspector.
func (n *Node) HotKeys(context.Context) ([]cluster.HotKey, error) {
	return n.keyStats.hottest(n.clock.Monotonic()), nil
}

// SlotHeat returns the accesses by this node's clients per slot range, since the node started.
func (n *Node) SlotHeat() cluster.SlotHeat {
	n.keyStats.mu.Lock()
	defer n.keyStats.mu.Unlock()
	return n.keyStats.slots
}
