package capacity

import (
	"math"
	"slices"
)

// The scripts of one entry get 1/scriptShares of the credit, and at most maxScriptShare bytes.
const (
	scriptShares   = 32
	maxScriptShare = 1 << 30
)

// As in Redis, a script that has written something may add data to a full node, so that it can move a job out of a queue. That ends
// 1/scriptExcessShare above the limit, or minScriptExcess bytes if that is more.
const (
	scriptExcessShare = 16
	minScriptExcess   = 4 << 20
)

// IsFarOverLimit reports whether the verdict is a refusal by a node on which no script may add data.
func (v Verdict) IsFarOverLimit() bool {
	return v.Outcome == Refuse && (v.Resource == Memory || v.Resource == Storage) &&
		v.Used-max(v.Limit, 0) > max(v.Limit/scriptExcessShare, minScriptExcess)
}

// ReserveShare reserves a part of the headroom for the scripts of one entry, whose growth is not known in advance, and returns
// its size. The part is so small that it never makes other writes wait, and is 0 if a node is almost full.
func (l *Ledger) ReserveShare(now int64, partition uint32) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.credit < l.projectedCredit/2 { // unused shares return to the credit only with a projection
		l.project(now)
	}
	share := min(max(l.credit, 0)/scriptShares, maxScriptShare)
	l.reserve(partition, share)
	return share
}

// GrowthCapacity is the number of bytes by which a partition's data may grow before a node is full. Both sizes are
// math.MaxInt64 if nothing is limited.
type GrowthCapacity struct {
	// Free is available now, and AtBest after evicting or spilling as much as possible.
	Free, AtBest int64
	// Scarcest is the resource that bounds AtBest.
	Scarcest Resource
}

// GrowthCapacity returns how much a partition's data may grow.
func (l *Ledger) GrowthCapacity(now int64, partition uint32) GrowthCapacity {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	r := GrowthCapacity{Free: math.MaxInt64, AtBest: math.MaxInt64}
	l.anyGauge(partition, func(_ *node, g gauge) bool {
		free := (g.limit - g.used) / g.weight
		r.Free = min(r.Free, free)
		if free+g.freeable() < r.AtBest {
			r.AtBest, r.Scarcest = free+g.freeable(), g.resource
		}
		return false
	})
	return r
}

// IsShrinking reports whether a node still holds deleted collections, or keys that had expired at the given Unix time in milliseconds.
func (l *Ledger) IsShrinking(now, since int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	return slices.ContainsFunc(l.nodes, func(n *node) bool { return n.due < since })
}

// InFlight returns the bytes that are reserved for the admitted writes of a partition that this node leads.
func (l *Ledger) InFlight(partition uint32) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if own := l.replicas[partition]; own != nil {
		return own.Reserved
	}
	return 0
}
