// Package keystats counts the key accesses of a node's clients, to find hot keys, the load on each range of slots, and the
// commands that span slots.
package keystats

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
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

// Stats counts key accesses by clients. It samples under load, which still finds hot keys quickly.
type Stats struct {
	service.Base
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
	multiSlot    multiSlot        // guarded by mu
	frequent     frequentKeys     // guarded by mu
}

// New returns an empty Stats.
func New() *Stats { return &Stats{rate: sampleRate} }

// keyCounts holds the exact and the sampled numbers of reads and writes of a key.
type keyCounts struct{ exact, sampled [2]int }

const reads, writes = 0, 1

// estimate returns the estimated numbers of reads and writes, and whether the key was seen more than once.
func (c *keyCounts) estimate(every int) (times [2]int, often bool) {
	samples := c.sampled[reads] + c.sampled[writes]
	if samples == 1 {
		every = 1 // a single sample may come from a rarely used key
	}
	for kind := range times {
		times[kind] = c.exact[kind] + every*c.sampled[kind]
	}
	return times, c.exact[reads]+c.exact[writes]+samples > 1
}

// Record counts the keys of a client's call, unless sampling skips it.
func (s *Stats) Record(c *command.Call, now int64) { s.RecordAfter(nil, c, now) }

// RecordAfter is Record for a call that must take effect after the previous one of its pipeline, which may be nil.
func (s *Stats) RecordAfter(previous, c *command.Call, now int64) {
	weight := 1 // number of calls that this one represents
	if now < s.sampleUntil.Load() {
		if rand.Uint32N(s.rate) != 0 {
			return
		}
		weight = int(s.rate)
	}
	if !c.Spec.HasKeys() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rotate(now)
	if now-s.countedSince >= exactPeriod {
		s.counted, s.countedSince = 0, now
	}
	if s.counted++; s.counted == exactCallsPerPeriod {
		s.sampleUntil.Store(s.countedSince + exactPeriod)
	}
	seen, first, differing := 0, uint16(0), uint16(0)
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		slot := ring.Slot(key)
		if seen == 0 {
			first = slot
		}
		differing |= slot ^ first
		bucket := int(slot) * cluster.HeatRanges / ring.Slots
		u, known := s.current[string(key)]
		kind, slots := reads, &s.slots.Reads
		if c.Spec.IsWrite() {
			kind, slots = writes, &s.slots.Writes
		}
		slots[bucket] += uint64(weight)
		if weight > 1 {
			u.sampled[kind]++
		} else {
			u.exact[kind]++
		}
		if known || len(s.current) < maxTrackedKeys {
			s.current[string(key)] = u
		}
		if !c.NoTouch && !c.Spec.IsInspection() {
			s.frequent.add(key, uint32(weight), now)
		}
		seen++
		return seen == maxKeysPerCall
	})
	if differing != 0 && !c.Cluster {
		s.multiSlot.total += uint64(weight)
	}
	var partner *command.Call
	if previous != nil && seen > 0 {
		own := differing
		previous.Spec.AnyKey(previous.Args, func(key []byte) bool {
			differing |= ring.Slot(key) ^ first
			return true
		})
		if own == 0 && differing != 0 {
			partner = previous
		}
	}
	s.multiSlot.record(partner, c, differing, uint64(weight))
}

// rotate starts a new window if the current one has ended.
func (s *Stats) rotate(now int64) {
	age := now - s.windowStart
	if s.current != nil && age < statsWindow {
		return
	}
	s.previous, s.previousDuration = s.current, age
	if s.current == nil || age >= 2*statsWindow { // idle for a whole window
		s.previous, s.previousDuration = nil, 0
	}
	s.current, s.windowStart = map[string]keyCounts{}, now
}

// Hottest returns the most used keys of the current and the previous window.
func (s *Stats) Hottest(now int64) []cluster.HotKey {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rotate(now)
	all := map[string]keyCounts{}
	for _, window := range []map[string]keyCounts{s.current, s.previous} {
		for key, u := range window {
			sum := all[key]
			for kind := range u.exact {
				sum.exact[kind] += u.exact[kind]
				sum.sampled[kind] += u.sampled[kind]
			}
			all[key] = sum
		}
	}
	seconds := max(time.Duration(now-s.windowStart+s.previousDuration).Seconds(), 1)
	rate := func(counted int) float64 { return float64(counted) / seconds }
	keys := make([]cluster.HotKey, 0, len(all))
	for stored, u := range all {
		times, often := u.estimate(int(s.rate))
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

// SlotHeat returns the accesses per slot range since the node started.
func (s *Stats) SlotHeat() cluster.SlotHeat {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.slots
}
