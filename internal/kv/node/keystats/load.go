package keystats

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

func (s *Stats) countLoad(now int64) *loadCount {
	c := &loadCount{at: now}
	for i := range c.keys {
		c.keys[i] = s.slots.Reads[i] + s.slots.Writes[i]
	}
	return c
}

// Tick implements service.Service. It starts a new load window if the current one has ended.
func (s *Stats) Tick(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := &s.load; l.last == nil || now-l.last.at >= loadWindow {
		l.before, l.last = l.last, s.countLoad(now)
		s.multiSlot.rotate()
	}
}

// CurrentLoad returns the keys accessed per second in each slot range, for cluster.NodeStatus.
func (s *Stats) CurrentLoad(now int64) []uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.load.before
	if before == nil {
		return nil
	}
	rates, all, seconds := make([]uint32, cluster.HeatRanges), 0.0, time.Duration(now-before.at).Seconds()
	for i, keys := range s.countLoad(now).keys {
		rate := float64(keys-before.keys[i]) / seconds
		rates[i] = uint32(min(rate, math.MaxUint32))
		all += rate
	}
	if all < minReportedLoad {
		return nil
	}
	return rates
}
