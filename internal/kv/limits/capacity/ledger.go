package capacity

import (
	"bytes"
	"cmp"
	"slices"
	"sync"
	"time"
)

const (
	// A node reports changes at most every minReportInterval, and reports at least every reportInterval.
	minReportInterval = int64(10 * time.Millisecond)
	reportInterval    = int64(time.Second)
	// A report is valid for reportTTL, and its in-flight writes for reportFresh.
	reportTTL   = int64(5 * time.Second)
	reportFresh = int64(300 * time.Millisecond)
	// largeShrink is the number of freed bytes that triggers an immediate report.
	largeShrink = 256 << 10
	// logPeriod is the period for which a tight volume grants a share of its log headroom.
	logPeriod = int64(100 * time.Millisecond)
)

// Ledger tracks the capacity of this node and its peers. It is safe for concurrent use.
type Ledger struct {
	mu          sync.Mutex
	heap        heap
	replicas    map[uint32]*localReplica
	txnReserved map[uint32]int64 // by partition; see ReserveTxn
	wantedAt    int64            // see want
	txnLogged   int64            // see ReserveTxnLog
	commits     commits
	self        node
	nodes       []*node // self, then the peers by ID

	// stale is set if the projections are out of date.
	stale bool
	// credit is how many bytes can be admitted to any partition without consulting the projections.
	credit          int64
	projectedCredit int64 // credit as of the last projection
	claim           claim
	nearlyFull      bool
	isDiskStalled   bool
	periodAt        int64 // start of the logPeriod

	sent   []byte // the last report
	sentAt int64
	urgent bool // the next report does not wait for minReportInterval
}

// localReplica is a replica on this node.
type localReplica struct {
	Replica
	garbage  Garbage
	reported int64 // Data plus Reserved in the last report
}

// node is a node's last report and its projection.
type node struct {
	Report
	id         string
	reportedAt int64
	logged     int64 // bytes admitted in this logPeriod
	// absent is set once the report has expired. assigned then lists the node's partitions. See absent.go.
	absent     bool
	assigned   []uint32
	precedence precedence
	// overLimitTicks is the number of consecutive ticks at which isOverLimit was true.
	overLimitTicks int
	projection
}

// New returns the ledger for the named node. A memoryLimit of 0 means no limit.
func New(name string, memoryLimit int64) *Ledger {
	l := &Ledger{replicas: map[uint32]*localReplica{}, txnReserved: map[uint32]int64{}, stale: true}
	l.self.Name, l.self.OwnLimit, l.nodes = name, memoryLimit, []*node{&l.self}
	l.SetMemoryLimit(memoryLimit)
	return l
}

// SetMemoryLimit changes the limit of this node.
func (l *Ledger) SetMemoryLimit(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.self.MemoryLimit, l.heap.Limit, l.stale, l.credit = bytes, bytes, true, 0
	l.self.CacheMargin = l.heap.cacheMargin()
}

// SetOwnLimit changes Report.OwnLimit, which peers apply while this node is down.
func (l *Ledger) SetOwnLimit(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.self.OwnLimit, l.stale = bytes, true
}

// SetDisk changes the limits of this node's volume.
func (l *Ledger) SetDisk(d Disk) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d.Tight = d.Tight && !l.isDiskStalled
	if d != l.self.Disk {
		l.self.Disk, l.stale, l.credit = d, true, 0
	}
}

// SetDiskStalled records whether the volume does not respond. No snapshot can then free its log, so leaders must not wait for one. The
// node falls behind instead, as if it were down.
func (l *Ledger) SetDiskStalled(isStalled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isDiskStalled = isStalled
	if isStalled && l.self.Disk.Tight {
		l.self.Disk.Tight = false
		l.stale = true
	}
}

// Update records the state of a local replica. r.Reserved replaces the reservations made by Admit. freed is true if
// peers may be refusing writes for capacity that is now free, in which case a report should be sent immediately.
func (l *Ledger) Update(r Replica, g Garbage) (p Pressure, freed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := l.replicas[r.Partition]
	if own == nil {
		own = &localReplica{}
		l.replicas[r.Partition] = own
	}
	if r.Eviction = own.Eviction; r != own.Replica {
		l.stale = true
	}
	if released := max(own.Reserved-r.Reserved, 0); r.Live-own.Live > released {
		l.credit -= r.Live - own.Live - released // growth beyond the reservation
	}
	if l.nearlyFull && r.Leader {
		large := own.reported-r.Data-r.Reserved >= largeShrink || r.Due == 0 && own.Due != 0
		freed, l.urgent = large || r.Data < own.Data, l.urgent || large
	}
	l.heap.add(own, -1)
	own.Replica, own.garbage = r, g
	l.heap.add(own, 1)
	l.heap.publish()
	return Pressure{
		Divisor: l.heap.divisor(), Collect: l.heap.isAbove(collectAbove), NearlyFull: l.nearlyFull,
		ReplyBytes: l.heap.Limit / replyShare / int64(len(l.replicas)), CopyRoom: l.heap.copyRoom(),
	}, freed
}

// Remove forgets a replica of this node.
func (l *Ledger) Remove(partition uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if own := l.replicas[partition]; own != nil {
		l.heap.add(own, -1)
		l.heap.publish()
		delete(l.replicas, partition)
		l.stale = true
	}
}

// Replicas returns the replicas of this node by partition.
func (l *Ledger) Replicas() []Replica {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refreshLocalReplicas()
	return slices.Clone(l.self.Replicas)
}

// refreshLocalReplicas brings self.Replicas up to date.
func (l *Ledger) refreshLocalReplicas() {
	list := l.self.Replicas[:0]
	for _, own := range l.replicas {
		r := own.Replica
		r.Reserved += l.claimed(r.Partition)
		list = append(list, r)
	}
	slices.SortFunc(list, func(a, b Replica) int { return cmp.Compare(a.Partition, b.Partition) })
	l.self.Replicas, l.self.Tier.Spillable = list, l.heap.spillable()
}

// Receive records the report of a peer. It returns true if the peer waits for an answer, which Announce sends.
func (l *Ledger) Receive(now int64, from string, r Report) (answer bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i, known := l.findPeer(from)
	if !known {
		l.nodes = slices.Insert(l.nodes, i, &node{id: from})
	}
	n := l.nodes[i]
	answer = r.Claim != 0 && r.Claim != n.Claim
	if !known || n.absent || answer || r.Disk.Tight || r.MemoryLimit != n.MemoryLimit || r.Tier.Spillable < n.Tier.Spillable {
		l.credit = 0
	}
	answer = answer || r.LastTicket > l.self.LastTicket
	l.self.LastTicket = max(l.self.LastTicket, r.LastTicket)
	n.Report, n.reportedAt, l.stale, l.urgent = r, now, true, l.urgent || answer
	n.absent = false
	l.learnAbsent(r.Absent)
	return answer
}

// findPeer returns the index in l.nodes that a peer has, or would have.
func (l *Ledger) findPeer(id string) (i int, known bool) {
	i, known = slices.BinarySearchFunc(l.nodes[1:], id, func(n *node, id string) int { return cmp.Compare(n.id, id) })
	return i + 1, known
}

// Tick drops the reports that have expired, and renews the projections. Call it every 100 ms.
func (l *Ledger) Tick(now int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nodes = slices.DeleteFunc(l.nodes, func(n *node) bool {
		expired := n != &l.self && !n.absent && now-n.reportedAt > reportTTL
		l.stale = l.stale || expired || n.inFlight > 0
		return expired && !n.markAbsent()
	})
	if l.claim.id != 0 && now-l.claim.renewed > claimTTL {
		l.setClaim(claim{})
	}
	if now-l.wantedAt > claimTTL {
		l.stopWanting()
	}
	if now-l.periodAt >= logPeriod*9/10 {
		l.periodAt = now
		for _, n := range l.nodes {
			n.logged = 0
		}
	}
	l.project(now)
	for _, n := range l.nodes {
		n.tickEviction()
	}
	l.heap.tiering.incoming = l.self.inFlight + l.self.wanted
	l.heap.publishSpill()
}

// Announce calls send with this node's encoded report, if one is due. send must not block or use the ledger; it is
// called with the lock held so that reports leave in order.
func (l *Ledger) Announce(now int64, send func(report []byte)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sent != nil && !l.urgent && now-l.sentAt < minReportInterval {
		return
	}
	l.urgent = false
	l.refreshLocalReplicas()
	l.acknowledgeClaims()
	l.listAbsent()
	report := l.self.Encode()
	// Peers forget the writes in flight after reportFresh, and a large write can take longer.
	repeat := l.self.Disk.Tight || slices.ContainsFunc(l.self.Replicas, func(r Replica) bool { return r.Reserved >= minClaim })
	if bytes.Equal(report, l.sent) && !repeat && now-l.sentAt < reportInterval {
		return
	}
	for _, own := range l.replicas {
		if size := own.Data + own.Reserved + l.claimed(own.Partition); size != own.reported {
			own.reported, l.stale = size, true
		}
	}
	l.sent, l.sentAt = report, now
	send(report)
}
