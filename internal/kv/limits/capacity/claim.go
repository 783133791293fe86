package capacity

import (
	"hash/crc32"
	"slices"
	"time"
)

// A write that adds more than its leader's share of a node's headroom could coincide with similar writes on other leaders. So
// the leader first claims the space: it reports the write as in flight, and admits it only after the other leaders have
// acknowledged that report. Their answers include everything that they admitted before. If two claims do not fit together,
// the node whose name sorts first keeps its claim.

const (
	// minClaim is the growth below which a write never needs a claim.
	minClaim = 1 << 20
	// claimTimeout is how long a claim waits for a leader's answer even if its write is overdue.
	claimTimeout = int64(500 * time.Millisecond)
	// claimTTL is how long a claim lasts once its write no longer asks for admission.
	claimTTL = int64(300 * time.Millisecond)
)

// claim is the one large write that this node is about to admit.
type claim struct {
	id             int64 // 0: none
	partition      uint32
	bytes          int64
	since, renewed int64
}

// claimed returns the bytes that are claimed for a partition.
func (l *Ledger) claimed(partition uint32) int64 {
	if l.claim.partition != partition {
		return 0
	}
	return l.claim.bytes
}

func (l *Ledger) setClaim(c claim) {
	l.claim, l.self.Claim, l.stale, l.credit = c, c.id, true, 0
}

// needsClaim reports whether a write exceeds this leader's share. A sole leader needs a claim only to keep a stream of small
// writes to other partitions from starving the write, or to have the nodes evict or spill for it.
func (l *Ledger) needsClaim(d Demand, u Urgency) bool {
	bytes, mayStarve := d.Growth+d.Allowance, d.Allowance > 0 || u.Overdue
	if bytes <= 0 || l.anyGauge(d.Partition, func(_ *node, g gauge) bool { return g.cannotKeep(d) }) {
		return false // a claim would make the leaders evict in vain
	}
	return l.claimed(d.Partition) == d.Total() || l.anyGauge(d.Partition, func(n *node, g gauge) bool {
		return bytes >= minClaim && (n.leaders > 1 || mayStarve) && bytes > n.share(g) || g.needsRoomFor(d.Growth)
	})
}

// anyGauge reports whether f is true for a limited resource of a node that replicates the partition.
func (l *Ledger) anyGauge(partition uint32, f func(*node, gauge) bool) bool {
	for _, n := range l.nodes {
		for _, g := range n.gauges() {
			if g.limited && n.replicates(partition) && f(n, g) {
				return true
			}
		}
	}
	return false
}

// evaluateClaimed is evaluate for a write that needs a claim. It makes, renews or ends the claim.
func (l *Ledger) evaluateClaimed(now int64, d Demand, u Urgency) Verdict {
	c := l.claim
	if c.id != 0 && c.partition != d.Partition {
		if v := l.evaluate(now, []Demand{d}, u); v.Outcome == Refuse {
			return v
		}
		return Verdict{Outcome: Wait}
	}
	l.setClaim(claim{}) // the write must not compete with its own claim
	d.claimed = true
	v := l.evaluate(now, []Demand{d}, u)
	yields := l.anyGauge(d.Partition, func(n *node, g gauge) bool {
		return n.precedingInFlight > 0 && n.precedingInFlight+d.Total() > g.headroom()
	})
	switch {
	case v.Outcome == Refuse:
		return v
	case yields:
		return Verdict{Outcome: Wait}
	case c.id == 0:
		c = claim{id: (now ^ int64(crc32.ChecksumIEEE([]byte(l.self.Name)))<<30) | 1, partition: d.Partition, since: now}
		l.urgent = true
	}
	if v.Outcome == Admit && (u.Overdue && now-c.since >= claimTimeout || l.isAcknowledged(c.id)) {
		return v
	}
	c.bytes, c.renewed = d.Total(), now
	l.setClaim(c)
	return Verdict{Outcome: Wait}
}

// isAcknowledged reports whether all peers that lead a partition have seen a claim.
func (l *Ledger) isAcknowledged(id int64) bool {
	return !slices.ContainsFunc(l.nodes[1:], func(n *node) bool {
		return !slices.Contains(n.SeenClaims, id) &&
			slices.ContainsFunc(n.Replicas, func(r Replica) bool { return r.Leader && !l.isReplaced(n, r.Partition) })
	})
}

// isReplaced reports whether a peer has fallen silent, and another node has since reported that it leads the partition.
func (l *Ledger) isReplaced(peer *node, partition uint32) bool {
	return slices.ContainsFunc(l.nodes, func(n *node) bool {
		return n.reportedAt-peer.reportedAt > reportFresh &&
			slices.ContainsFunc(n.Replicas, func(r Replica) bool { return r.Leader && r.Partition == partition })
	})
}

// acknowledgeClaims lists the claims of all peers in the next report.
func (l *Ledger) acknowledgeClaims() {
	seen := l.self.SeenClaims[:0]
	for _, n := range l.nodes[1:] {
		if n.Claim != 0 {
			seen = append(seen, n.Claim)
		}
	}
	l.self.SeenClaims = seen
}
