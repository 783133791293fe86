package capacity

import "slices"

// The coordinator of a cross-partition transaction need not lead any of its partitions, so it cannot claim memory. While the
// transaction waits for room, the node reports its growth as wanted, and the nodes spill or evict for that as for a hold.

// Wanted is the memory that a waiting transaction needs on the replicas of a partition.
type Wanted struct {
	Partition uint32
	Bytes     int64
}

// want reports the growth of a transaction, if it needs more than is normally kept free. A report lasts for claimTTL after it was
// last renewed. Concurrent transactions share the largest one, and so proceed in turn.
func (l *Ledger) want(now int64, demands []Demand) {
	factor := 0.0
	for _, n := range l.nodes {
		sum, _ := n.sum(demands)
		switch g := n.memoryGauge(); {
		case !g.limited || !g.needsRoomFor(sum.Growth) || g.cannotKeep(sum):
		case g.spillable > 0:
			factor = max(factor, 1)
		default: // what the transaction copies is locked, and the other partitions must evict in its place
			factor = max(factor, 1/(1-min(float64(sum.Growth)/float64(g.evictable), 0.5)))
		}
	}
	if factor == 0 {
		return
	}
	for _, d := range demands {
		i := slices.IndexFunc(l.self.Wanted, func(w Wanted) bool { return w.Partition == d.Partition })
		if i < 0 {
			i, l.self.Wanted = len(l.self.Wanted), append(l.self.Wanted, Wanted{Partition: d.Partition})
		}
		l.self.Wanted[i].Bytes = max(l.self.Wanted[i].Bytes, int64(float64(d.Growth)*factor))
	}
	l.wantedAt, l.stale = now, true
}

// stopWanting withdraws the report. The transactions that still wait renew it.
func (l *Ledger) stopWanting() {
	if l.self.Wanted != nil {
		l.self.Wanted, l.stale = nil, true
	}
}

// wantedOn returns the memory that the transactions of all nodes want in the partitions of a projection.
func (l *Ledger) wantedOn(p *projection) (bytes int64) {
	for _, coordinator := range l.nodes {
		for _, w := range coordinator.Wanted {
			if !coordinator.absent && p.replicates(w.Partition) {
				bytes += w.Bytes
			}
		}
	}
	return bytes
}
