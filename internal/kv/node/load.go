package node

import (
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	// loadWindow is the minimum period over which load is measured, so that short bursts do not cause splits.
	loadWindow = int64(5 * time.Minute)
	// minReportedLoad is the rate, in keys per second, below which no load is reported.
	minReportedLoad = 1000
)

// load holds the access counters as of the start of the last two windows.
type load struct{ last, before *loadCount }

type loadCount struct {
	at   int64 // monotonic
	keys [cluster.HeatRanges]uint64
}

func (h *keyStats) countLoad(now int64) *loadCount {
	c := &loadCount{at: now}
	for i := range c.keys {
		c.keys[i] = h.slots.Reads[i] + h.slots.Writes[i]
	}
	return c
}

// rotateLoad starts a new load window if the current one has ended.
func (h *keyStats) rotateLoad(now int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l := &h.load; l.last == nil || now-l.last.at >= loadWindow {
		l.before, l.last = l.last, h.countLoad(now)
	}
}

// currentLoad returns the keys accessed per second in each slot range, for cluster.NodeStatus.
func (h *keyStats) currentLoad(now int64) []uint32 {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.load.before
	if before == nil {
		return nil
	}
	rates, all, seconds := make([]uint32, cluster.HeatRanges), 0.0, time.Duration(now-before.at).Seconds()
	for i, keys := range h.countLoad(now).keys {
		rate := float64(keys-before.keys[i]) / seconds
		rates[i] = uint32(min(rate, math.MaxUint32))
		all += rate
	}
	if all < minReportedLoad {
		return nil
	}
	return rates
}
