package router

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

// recordHistory updates a partition's leaderHistory. l.mu must be held.
func (l *Leaders) recordHistory(updates *cluster.Leadership) {
	h := &l.at(updates.Partition).history
	last := h.last.Load()
	if last != nil && last.Leader.Node == l.self && updates.Leader.Node != l.self && h.lostAt.Load() == 0 {
		h.lostAt.Store(max(1, l.monotonic()))
	}
	if updates.Leader.Node == "" {
		return
	}
	if updates.Leader.Node == l.self {
		h.lostAt.Store(0)
	}
	h.last.Store(updates)
	if last == nil || last.Term != updates.Term || last.Leader != updates.Leader {
		l.changes.Add(1)
	}
}

// MayHaveLed records that this node may have led a partition until now, that is, before it restarted.
func (l *Leaders) MayHaveLed(partition uint32) {
	l.at(partition).history.lostAt.Store(max(1, l.monotonic()))
}

// ledSince returns, in ascending order, the partitions that this node leads or has led since a monotonic time.
func (l *Leaders) ledSince(since int64) []uint32 {
	var out []uint32
	for p := range l.Count() {
		if l.wasLedSince(uint32(p), since) {
			out = append(out, uint32(p))
		}
	}
	return out
}

func (l *Leaders) wasLedSince(p uint32, since int64) bool {
	lost := l.at(p).history.lostAt.Load()
	return l.Leader(p) == l.self || lost != 0 && lost >= since
}
