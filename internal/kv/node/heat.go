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
	countedCalls = 50
	countedTime  = int64(100 * time.Millisecond)
	sampledCalls = 64
	// statsWindow is the length of a counting window. The current and the previous window are kept.
	heatWindow = int64(10 * time.Second)
	// Limits on the keys that are tracked per window, counted per call, and reported.
	mostCounted, mostOfOne, mostHot = 10_000, 100, 100
)

// keyStats counts key accesses by clients. It samples under load, which still finds hot keys quickly.
type heat struct {
	every     uint32       // one in this many calls is counted while sampling
	manyUntil atomic.Int64 // monotonic time at which sampling ends

	mu sync.Mutex
	// Counts for the current and the previous window, by stored key name. Guarded by mu.
	uses, usesBefore map[string]uses
	began, lasted    int64 // monotonic nanoseconds
	// counted is the number of calls counted since countedSince. Guarded by mu.
	counted      int
	countedSince int64
	slots        cluster.SlotHeat // guarded by mu
	load         load             // guarded by mu
}

// keyCounts holds the exact and the sampled numbers of reads and writes of a key.
type uses struct{ counted, sampled [2]int }

const reads, writes = 0, 1

// estimate returns the estimated numbers of reads and writes, and whether the key was seen more than once.
func (u *uses) times(every int) (times [2]int, often bool) {
	samples := u.sampled[reads] + u.sampled[writes]
	if samples == 1 {
		every = 1 // a single sample may come from a rarely used key
	}
	for kind := range times {
		times[kind] = u.counted[kind] + every*u.sampled[kind]
	}
	return times, u.counted[reads]+u.counted[writes]+samples > 1
}

// record counts the keys of a client's call, unless sampling skips it.
func (h *heat) see(c *command.Call, now int64) {
	stands := 1 // number of calls that this one represents
	if now < h.manyUntil.Load() {
		if rand.Uint32N(h.every) != 0 {
			return
		}
		stands = int(h.every)
	}
	if !c.Spec.HasKeys() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.turn(now)
	if now-h.countedSince >= countedTime {
		h.counted, h.countedSince = 0, now
	}
	if h.counted++; h.counted == countedCalls {
		h.manyUntil.Store(h.countedSince + countedTime)
	}
	seen := 0
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		place := int(ring.Slot(key)) * cluster.HeatRanges / ring.Slots
		u, known := h.uses[string(key)]
		kind, slots := reads, &h.slots.Reads
		if c.Spec.IsWrite() {
			kind, slots = writes, &h.slots.Writes
		}
		slots[place] += uint64(stands)
		if stands > 1 {
			u.sampled[kind]++
		} else {
			u.counted[kind]++
		}
		if known || len(h.uses) < mostCounted {
			h.uses[string(key)] = u
		}
		seen++
		return seen == mostOfOne
	})
}

// rotate starts a new window if the current one has ended.
func (h *heat) turn(now int64) {
	age := now - h.began
	if h.uses != nil && age < heatWindow {
		return
	}
	h.usesBefore, h.lasted = h.uses, age
	if h.uses == nil || age >= 2*heatWindow { // idle for a whole window
		h.usesBefore, h.lasted = nil, 0
	}
	h.uses, h.began = map[string]uses{}, now
}

// hottest returns the most used keys of the current and the previous window.
func (h *heat) hottest(now int64) []cluster.HotKey {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.turn(now)
	all := map[string]uses{}
	for _, window := range []map[string]uses{h.uses, h.usesBefore} {
		for key, u := range window {
			sum := all[key]
			for kind := range u.counted {
				sum.counted[kind] += u.counted[kind]
				sum.sampled[kind] += u.sampled[kind]
			}
			all[key] = sum
		}
	}
	seconds := max(time.Duration(now-h.began+h.lasted).Seconds(), 1)
	rate := func(counted int) float64 { return float64(counted) / seconds }
	keys := make([]cluster.HotKey, 0, len(all))
	for stored, u := range all {
		times, often := u.times(int(h.every))
		if !often {
			continue
		}
		database, name := ring.Named([]byte(stored))
		keys = append(keys, cluster.HotKey{Key: name, Database: database, Reads: rate(times[reads]), Writes: rate(times[writes])})
	}
	slices.SortFunc(keys, func(a, b cluster.HotKey) int {
		return cmp.Or(cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes), slices.Compare(a.Key, b.Key), cmp.Compare(a.Database, b.Database))
	})
	return keys[:min(len(keys), mostHot)]
}

// HotKeys implements cluster.HeatInspector.
func (n *Node) HotKeys(context.Context) ([]cluster.HotKey, error) {
	return n.heat.hottest(n.clock.Monotonic()), nil
}

// SlotHeat returns the accesses by this node's clients per slot range, since the node started.
func (n *Node) SlotHeat() cluster.SlotHeat {
	n.heat.mu.Lock()
	defer n.heat.mu.Unlock()
	return n.heat.slots
}
