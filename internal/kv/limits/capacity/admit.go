package capacity

import (
	"slices"
	"time"
)

// maxDelay bounds the wait of a write with a distant deadline.
const maxDelay = int64(10 * time.Second)

// Demand is what a write adds to one partition, in bytes.
type Demand struct {
	Partition uint32
	// Payload is the size of the write. It may replace as much data, so as in Redis it never causes a refusal.
	Payload int64
	// Net is what a large payload adds at least to the data that eviction cannot free before the write. With an eviction policy,
	// it must fit.
	Net int64
	// Growth is what the write adds beyond its payload. It must fit.
	Growth int64
	// Allowance is what a script may add at most. It counts as in flight, but never causes a refusal.
	Allowance int64

	claimed bool // the other leaders know of the write; see claim.go
}

// Total returns the most that the write can add.
func (d Demand) Total() int64 { return d.Payload + d.Growth + d.Allowance }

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
	// Entry is the disk space for one large log entry.
	Entry
	// Commit is the memory for the copies of one cross-partition commit.
	Commit
	// Working is the memory that a write needs while it is logged and applied.
	Working
)

// Verdict is the decision about a write. The other fields are set for a refusal.
type Verdict struct {
	Outcome  Outcome
	Resource Resource
	Node     string // node name
	Absent   bool   // the node is down
	// MakingRoom is set if eviction or spilling may make room, but has not done so in time.
	MakingRoom bool
	// CannotSpill is set if memory is full because the volume has no space for more values.
	CannotSpill bool
	// Used is the live memory or the data on the volume, and Limit its maximum.
	Used, Limit int64
	// Cold is the data in the value files of a full volume, which Used and Limit exclude.
	Cold int64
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

// HasAmpleRoom reports whether TryReserve would admit a small write.
func (l *Ledger) HasAmpleRoom() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hasCredit(0)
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
	var v Verdict
	if l.project(now); l.needsClaim(d, u) {
		v = l.evaluateClaimed(now, d, u)
	} else {
		v = l.evaluate(now, []Demand{d}, u)
	}
	if v.Outcome != Admit {
		return v
	}
	bytes := d.Total()
	l.reserve(d.Partition, bytes)
	for _, n := range l.nodes {
		if n.replicates(d.Partition) {
			n.inFlight, n.unreported, n.logged = n.inFlight+bytes, n.unreported+bytes, n.logged+d.Payload
		}
	}
	l.stale = false // evaluate refreshed the projections, and the loop kept them current
	return v
}

// A write that works on a full node may take it 1/excessShare above its memory limit.
const excessShare = 32

// AdmitExcess is Admit for a write that works on a full node although it stores its arguments, such as SCRIPT LOAD. bytes is the memory
// that it takes until it is applied. Such a write may go to all partitions at once, so those in flight share half of the free memory.
func (l *Ledger) AdmitExcess(now int64, partition uint32, bytes int64, u Urgency) Verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := l.evaluate(now, []Demand{{Partition: partition}}, u)
	if v.Outcome == Wait || v.Resource == Memory && v.Used > v.Limit+v.Limit/excessShare {
		return v
	}
	if !u.Overdue && l.anyGauge(partition, func(n *node, g gauge) bool {
		return g.resource == Memory && n.inFlight > 0 && n.inFlight+bytes > max(g.limit-g.used, 0)/2+g.limit/excessShare
	}) {
		return Verdict{Outcome: Wait}
	}
	l.reserve(partition, bytes)
	return Verdict{}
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
	if v.Outcome == Wait {
		l.want(now, demands)
	} else if total > SmallWrite { // the leaders would otherwise evict for it twice
		l.stopWanting()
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

// LargeEntry is the size from which a write needs CheckEntry. The spare segments of a volume absorb smaller ones.
const LargeEntry = 1 << 20

// CheckEntry decides whether the volumes of a partition can hold a write of that size twice: in the log, and in the snapshot
// that frees the log again. It applies to all writes, including deletes.
func (l *Ledger) CheckEntry(now int64, partition uint32, bytes int64, u Urgency) (worst Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	for _, n := range l.nodes {
		g := n.storage()
		switch {
		case !g.limited, !n.replicates(partition), g.weight*bytes <= g.entrySpace():
		case n.due < u.Since && !u.Overdue:
			worst.Outcome = Wait
		default:
			return Verdict{Outcome: Refuse, Resource: Entry, Node: n.Name, Growth: bytes}
		}
	}
	return worst
}

// entrySpace returns the space that a volume has for large writes once its log is truncated.
func (g gauge) entrySpace() int64 { return max(g.limit-g.used, 0) + max(g.limit, 0)/minLogShare }

// SmallWrite is the size up to which a delete is accepted however full the volumes are.
const SmallWrite = 128 << 10

// A cross-partition transaction logs its commands up to txnLogCopies times: to lock, to decide and to finish. With its locks
// and its commit record, which a snapshot may include, it takes txnCopies times their size.
const txnLogCopies, txnCopies = 3, 5

// ReserveTxnLog decides whether the volumes can hold the steps of a transaction that this node coordinates, given the size of its
// commands. No step can be refused later. If admitted, the transaction counts as in flight until ReleaseTxnLog.
func (l *Ledger) ReserveTxnLog(now int64, partitions []uint32, bytes int64, u Urgency) (worst Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	total := l.txnLogged + bytes
	for _, n := range l.nodes {
		g := n.storage()
		switch {
		case !g.limited, !slices.ContainsFunc(partitions, n.replicates):
		case txnCopies*total <= g.entrySpace() && (!n.Disk.Tight || txnLogCopies*total <= n.Disk.LogHeadroom):
		case !u.Overdue && (txnCopies*bytes <= g.entrySpace() || n.due < u.Since):
			worst.Outcome = Wait
		default:
			return Verdict{Outcome: Refuse, Resource: Entry, Node: n.Name, Growth: bytes}
		}
	}
	if worst.Outcome == Admit {
		l.txnLogged = total
	}
	return worst
}

// ReleaseTxnLog ends a reservation made by ReserveTxnLog.
func (l *Ledger) ReleaseTxnLog(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.txnLogged -= bytes
}

// FullNode returns the refusal of a node whose live data has reached its memory limit and that shares a partition with this
// one, or else the zero Verdict.
func (l *Ledger) FullNode(now int64) Verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	for _, n := range l.nodes {
		if g := n.memoryGauge(); g.limited && g.used-g.evictable >= g.limit && slices.ContainsFunc(l.self.partitions, n.replicates) {
			return n.refusal(g, 0)
		}
	}
	return Verdict{}
}

// evaluate returns the worst verdict among the nodes that replicate the write.
func (l *Ledger) evaluate(now int64, demands []Demand, u Urgency) (worst Verdict) {
	l.project(now)
	for _, n := range l.nodes {
		sum, affected := n.sum(demands)
		if !affected {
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
		if v.Outcome > worst.Outcome || v.IsFarOverLimit() && !worst.IsFarOverLimit() {
			worst = v
		}
	}
	return worst
}

// sum adds up the demands on the partitions that the node replicates, and reports whether there are any.
func (n *node) sum(demands []Demand) (sum Demand, affected bool) {
	for _, d := range demands {
		if n.replicates(d.Partition) {
			sum.Payload, sum.Growth, sum.Allowance = sum.Payload+d.Payload, sum.Growth+d.Growth, sum.Allowance+d.Allowance
			sum.Net, sum.claimed, affected = sum.Net+d.Net, d.claimed, true
		}
	}
	return sum, affected
}

func (n *node) checkGauge(g gauge, d Demand, u Urgency) Verdict {
	if !g.limited {
		return Verdict{}
	}
	if g.cannotKeep(d) {
		if n.due < u.Since && !u.Overdue {
			return Verdict{Outcome: Wait}
		}
		return n.refusal(g, d.Growth+d.Net)
	}
	if g.used+g.weight*d.Growth >= g.limit {
		v := n.refusal(g, d.Growth)
		v.MakingRoom = g.canMakeRoomFor(d.Growth) || n.awaitsCleaner(g, d.Growth)
		if (n.due < u.Since || v.MakingRoom) && !u.Overdue {
			return Verdict{Outcome: Wait}
		}
		return v
	}
	if g.needsSpillingFor(d.Growth) && !u.Overdue {
		return Verdict{Outcome: Wait}
	}
	// A write that fits is admitted if no others are in flight; otherwise all of them must fit together. Other leaders
	// use the same headroom, so each takes only a share of it between reports.
	bytes := d.Total()
	exceedsShare := n.leaders > 1 && !d.claimed && n.unreported > 0 && n.unreported+bytes > n.share(g)
	if exceedsShare || n.inFlight > 0 && n.inFlight+bytes > g.headroom() {
		return Verdict{Outcome: Wait}
	}
	return Verdict{}
}

// headroom returns how many bytes may be in flight.
func (g gauge) headroom() int64 { return (g.limit + g.limit/overshootShare - g.used) / g.weight }

// share returns the part of the headroom that one leader may use between its reports.
func (n *node) share(g gauge) int64 { return g.headroom() / (staleReports * max(n.leaders, 1)) }

func (n *node) refusal(g gauge, growth int64) Verdict {
	v := Verdict{Outcome: Refuse, Resource: g.resource, Node: n.Name, Absent: n.absent, Used: g.used, Limit: g.limit, Growth: growth}
	v.CannotSpill = g.resource == Memory && n.Tier.Full
	if g.resource == Storage {
		// The limit includes the second snapshot of the largest replica; scale it to the data alone.
		if v.Used, v.Cold = n.data, n.cold; g.limit > 0 {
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
	lapAt int64 // see Lap
	waits bool
	// Deferrals is how often a script has exceeded the growth limit of its entry.
	Deferrals int
}

// Begin starts the wait if it has not started. wall is in Unix milliseconds. The write may wait for two thirds of the
// time to its deadline, which leaves time to execute it.
func (d *Delay) Begin(now, wall, deadline int64) {
	if d.until == 0 {
		d.since, d.until = wall, now+min((deadline-now)/3*2, maxDelay)
	}
}

// Lap returns the time since the previous Lap if the write was waiting then, and records whether it is waiting now.
func (d *Delay) Lap(now int64, waits bool) (waited time.Duration) {
	if d.waits {
		waited = time.Duration(now - d.lapAt)
	}
	d.lapAt, d.waits = now, waits
	return waited
}

// Urgency returns the state of the wait.
func (d *Delay) Urgency(now int64) Urgency {
	return Urgency{Since: d.since, Overdue: now >= d.until}
}
