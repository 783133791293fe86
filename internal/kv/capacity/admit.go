package capacity

import "time"

// maxDelay bounds the wait of a write with a distant deadline.
const maxDelay = int64(10 * time.Second)

// Demand is what a write adds to one partition, in bytes.
type Demand struct {
	Partition uint32
	// Payload is the size of the write. It may replace as much data, so as in Redis it never causes a refusal.
	Payload int64
	// Growth is what the write adds beyond its payload. It must fit.
	Growth int64
}

// Urgency says how long a write can wait.
type Urgency struct {
	// Since is when the write arrived, in Unix milliseconds. Keys that had expired by then are deleted before the write
	// is refused.
	Since int64
	// Overdue is set if the write cannot wait any longer.
	Overdue bool
}

// Outcome is the kind of a Verdict.
type Outcome uint8

// The outcomes, from best to worst.
const (
	Admit Outcome = iota
	Wait
	Refuse
)

// Resource is something that a node can run out of.
type Resource uint8

// The resources.
const (
	Memory Resource = iota
	Storage
	// Log is the disk space available to the log until the next snapshot is complete.
	Log
	// Pinned is the memory that open snapshots keep from being freed.
	Pinned
)

// Verdict is the decision about a write. The other fields are set for a refusal.
type Verdict struct {
	Outcome  Outcome
	Resource Resource
	Node     string // node name
	// Used is the live memory or the data on the volume, and Limit its maximum.
	Used, Limit int64
	// Growth is what the write would add to the node.
	Growth int64
}

// Writes in flight may together exceed a limit by 1/overshootShare. Otherwise overwrites on an almost full node would
// be serialized.
const overshootShare = 64

// staleReports is how many of a leader's reports may be in flight, during which other leaders still count on capacity
// that it has used.
const staleReports = 3

// A tight volume grants 1/logShares of its log headroom in each logPeriod, and at least minLogGrant bytes.
const (
	logShares   = 16
	minLogGrant = 64 << 10
)

// TryReserve is the fast path of Admit. It admits writes totaling bytes to a partition that this node leads if every
// node has ample headroom. Otherwise the caller must call Admit for each write.
func (l *Ledger) TryReserve(partition uint32, bytes int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.hasCredit(bytes) {
		return false
	}
	l.reserve(partition, bytes)
	return true
}

func (l *Ledger) hasCredit(bytes int64) bool {
	return bytes < l.credit && (l.heap.frozen == 0 || !l.heap.isAbove(slowAbove))
}

func (l *Ledger) reserve(partition uint32, bytes int64) {
	if own := l.replicas[partition]; own != nil {
		own.Reserved += bytes
	}
	l.credit, l.stale = l.credit-bytes, true
}

// Admit decides whether to accept a write to a partition that this node leads. An admitted write counts as in flight
// until Update replaces the reservation.
func (l *Ledger) Admit(now int64, d Demand, u Urgency) Verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := l.evaluate(now, []Demand{d}, u)
	if v.Outcome != Admit {
		return v
	}
	bytes := d.Payload + d.Growth
	l.reserve(d.Partition, bytes)
	for _, n := range l.nodes {
		if n.replicates(d.Partition) {
			n.inFlight, n.unreported, n.logged = n.inFlight+bytes, n.unreported+bytes, n.logged+d.Payload
		}
	}
	l.stale = false // evaluate refreshed the projections, and the loop kept them current
	return v
}

// Check is Admit without a reservation, for any partition.
func (l *Ledger) Check(now int64, d Demand, u Urgency) Verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.evaluate(now, []Demand{d}, u)
}

// ReserveTxn decides whether to accept a transaction that this node coordinates. If admitted, its growth counts as in
// flight until ReleaseTxn.
func (l *Ledger) ReserveTxn(now int64, demands []Demand, u Urgency) (v Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	total := int64(0)
	for _, d := range demands {
		total += d.Payload + d.Growth
	}
	if !l.hasCredit(total) {
		v = l.evaluate(now, demands, u)
	}
	if v.Outcome == Admit {
		for _, d := range demands {
			l.txnReserved[d.Partition] += d.Growth
		}
		l.credit, l.stale = l.credit-total, true
	}
	return v
}

// ReleaseTxn ends a reservation made by ReserveTxn.
func (l *Ledger) ReleaseTxn(demands []Demand) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range demands {
		if l.txnReserved[d.Partition] -= d.Growth; l.txnReserved[d.Partition] == 0 {
			delete(l.txnReserved, d.Partition)
		}
	}
	l.stale = true
}

// Storage returns the data size and limit of this node's volume, as the verdict on a write that adds nothing.
func (l *Ledger) Storage(now int64) Verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	g := l.self.storage()
	if !g.limited {
		return Verdict{}
	}
	v := l.self.refusal(g, 0)
	if g.used < g.limit {
		v.Outcome = Admit
	}
	return v
}

// evaluate returns the worst verdict among the nodes that replicate the write.
func (l *Ledger) evaluate(now int64, demands []Demand, u Urgency) (worst Verdict) {
	l.project(now)
	for _, n := range l.nodes {
		sum, concerned := Demand{}, false
		for _, d := range demands {
			if n.replicates(d.Partition) {
				sum.Payload, sum.Growth, concerned = sum.Payload+d.Payload, sum.Growth+d.Growth, true
			}
		}
		if !concerned {
			continue
		}
		v := n.checkLog(now, u, n == &l.self)
		for _, g := range n.gauges() {
			if next := n.checkGauge(g, sum, u); next.Outcome > v.Outcome || next.Outcome == Refuse && v.Resource == Log {
				v = next
			}
		}
		if n == &l.self && v.Outcome == Admit {
			v = l.checkGarbage(now, u)
		}
		if v.Outcome > worst.Outcome {
			worst = v
		}
	}
	return worst
}

func (n *node) checkGauge(g gauge, d Demand, u Urgency) Verdict {
	if !g.limited {
		return Verdict{}
	}
	if g.used+g.weight*d.Growth >= g.limit {
		if n.due < u.Since && !u.Overdue {
			return Verdict{Outcome: Wait}
		}
		return n.refusal(g, d.Growth)
	}
	// A write that fits is admitted if no others are in flight; otherwise all of them must fit together. Other leaders
	// use the same headroom, so each takes only a share of it between reports.
	headroom, bytes := (g.limit+g.limit/overshootShare-g.used)/g.weight, d.Payload+d.Growth
	if n.inFlight > 0 && n.inFlight+bytes > headroom || n.leaders > 1 && n.unreported > 0 && n.unreported+bytes > headroom/(staleReports*n.leaders) {
		return Verdict{Outcome: Wait}
	}
	return Verdict{}
}

func (n *node) refusal(g gauge, growth int64) Verdict {
	v := Verdict{Outcome: Refuse, Resource: g.resource, Node: n.Name, Used: g.used, Limit: g.limit, Growth: growth}
	if g.resource == Storage {
		// The limit includes the second snapshot of the largest replica; scale it to the data alone.
		if v.Used = n.data; g.limit > 0 {
			v.Limit = int64(float64(g.limit) * float64(n.data+1) / float64(g.used+2))
		}
	}
	return v
}

// checkLog spreads a tight volume's log headroom over the time that its snapshot takes.
func (n *node) checkLog(now int64, u Urgency, isSelf bool) Verdict {
	switch {
	case !n.Disk.Tight:
	case n.Disk.LogHeadroom == 0 && u.Overdue:
		return Verdict{Outcome: Refuse, Resource: Log, Node: n.Name}
	case n.Disk.LogHeadroom == 0:
		return Verdict{Outcome: Wait}
	case u.Overdue, !isSelf && now-n.reportedAt >= reportFresh:
	case n.logged >= max(n.Disk.LogHeadroom/logShares/max(n.leaders, 1), minLogGrant):
		return Verdict{Outcome: Wait}
	}
	return Verdict{}
}

// checkGarbage throttles writes while snapshots pin too much memory. It refuses one only to avoid an OOM kill.
func (l *Ledger) checkGarbage(now int64, u Urgency) Verdict {
	switch h := &l.heap; {
	case !h.shouldThrottle(now):
	case !u.Overdue:
		return Verdict{Outcome: Wait}
	case h.isExhausted():
		return Verdict{Outcome: Refuse, Resource: Pinned, Node: l.self.Name, Used: h.Live + h.Garbage, Limit: h.Limit}
	}
	return Verdict{}
}

// Delay tracks how long a write has waited for capacity. The zero value has not started waiting.
type Delay struct {
	since int64 // see Urgency.Since
	until int64
}

// Begin starts the wait if it has not started. wall is in Unix milliseconds. The write may wait for two thirds of the
// time to its deadline, which leaves time to execute it.
func (d *Delay) Begin(now, wall, deadline int64) {
	if d.until == 0 {
		d.since, d.until = wall, now+min((deadline-now)/3*2, maxDelay)
	}
}

// Urgency returns the state of the wait.
func (d *Delay) Urgency(now int64) Urgency {
	return Urgency{Since: d.since, Overdue: now >= d.until}
}
