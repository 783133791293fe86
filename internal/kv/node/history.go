package node

import (
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// leaderHistory is the part of a partition's leadership history that cluster clients need.
type leaderHistory struct {
	// last is the last known leader, or nil if there has been none. It is kept during elections, so that clients never
	// see a partition without an owner.
	last atomic.Pointer[cluster.Leadership]
	// lostAt is the monotonic time at which this node stopped leading, or 0 if it leads or never did.
	lostAt atomic.Int64
}

// recordHistory updates a partition's leaderHistory. t.mu must be held.
func (t *routing) recordHistory(news *cluster.Leadership) {
	h := &t.at(news.Partition).history
	last := h.last.Load()
	if last != nil && last.Leader.Node == t.self && news.Leader.Node != t.self && h.lostAt.Load() == 0 {
		h.lostAt.Store(max(1, t.monotonic()))
	}
	if news.Leader.Node == "" {
		return
	}
	if news.Leader.Node == t.self {
		h.lostAt.Store(0)
	}
	h.last.Store(news)
	if last == nil || last.Term != news.Term || last.Leader != news.Leader {
		t.changes.Add(1)
	}
}

// mayHaveLed records that this node may have led a partition until now, that is, before it restarted.
func (t *routing) mayHaveLed(partition uint32) {
	t.at(partition).history.lostAt.Store(max(1, t.monotonic()))
}

// ledSince returns, in ascending order, the partitions that this node leads or has led since a monotonic time.
func (t *routing) ledSince(since int64) []uint32 {
	var out []uint32
	for p := range t.count() {
		if t.wasLedSince(uint32(p), since) {
			out = append(out, uint32(p))
		}
	}
	return out
}

func (t *routing) wasLedSince(p uint32, since int64) bool {
	lost := t.at(p).history.lostAt.Load()
	return t.leader(p) == t.self || lost != 0 && lost >= since
}
