package capacity

import (
	"math"
	"slices"
)

// projection is a node's usage once it has caught up with the leaders of its partitions.
type projection struct {
	partitions    []uint32 // those it replicates, sorted
	memory, cold  int64
	data, largest int64 // on disk: of all replicas, and of the largest
	inFlight      int64 // admitted by any leader and not yet applied there
	unreported    int64 // growth of locally led partitions that has not been reported yet
	leaders       int64 // number of nodes that lead its partitions
	due           int64 // see Replica.Due
	// precedingInFlight is the part of inFlight that nodes whose names sort before this node's have admitted or claimed.
	precedingInFlight int64
	// evictable is the part of memory that eviction can free, and evictionWeight the sum of its partitions' weights.
	evictable, evictionWeight int64
	wanted                    int64 // see wanted.go
	evicts                    bool  // a database has an eviction policy
}

// leader is a partition's leader replica and its node.
type leader struct {
	*Replica
	node *node
}

// project recomputes the projections and the credit if they are stale.
func (l *Ledger) project(now int64) {
	if !l.stale {
		return
	}
	l.refreshLocalReplicas()
	l.self.reportedAt = now
	leaders := make(map[uint32]leader, len(l.replicas))
	for _, n := range l.nodes { // of two leaders, this node counts, or else the one that reported last
		for i := range n.Replicas {
			r := &n.Replicas[i]
			if other, ok := leaders[r.Partition]; r.Leader && (!ok || other.node != &l.self && n.reportedAt > other.node.reportedAt) {
				leaders[r.Partition] = leader{r, n}
			}
		}
	}
	l.stale, l.credit, l.nearlyFull, l.commits.share = false, math.MaxInt64/2, false, math.MaxInt64/2
	for _, n := range l.nodes {
		if n.absent {
			l.mirrorReplicas(n, leaders)
		}
		l.projectNode(now, n, leaders)
		for _, g := range n.gauges() {
			if g.limited {
				l.credit = min(l.credit, ((g.limit-g.used)/g.weight-n.inFlight)/(staleReports*max(n.leaders, 1))-n.unreported)
				l.nearlyFull = l.nearlyFull || g.used >= g.limit-g.limit/16
			}
		}
		if budget := n.budget(); budget > 0 {
			l.commits.share = min(l.commits.share, budget/commitShares/int64(len(l.nodes)))
		}
		if n.Disk.Tight {
			l.credit = min(l.credit, 0)
		}
	}
	l.projectedCredit = l.credit
}

func (l *Ledger) projectNode(now int64, n *node, leaders map[uint32]leader) {
	p := projection{partitions: n.partitions[:0], due: math.MaxInt64}
	var buf [8]*node
	seen := buf[:0]
	n.precedence.reset()
	for _, r := range n.Replicas {
		if r.Member {
			p.partitions = append(p.partitions, r.Partition)
			p.inFlight += l.txnReserved[r.Partition]
		}
		if lead, ok := leaders[r.Partition]; ok && r.Member {
			if r.Extent == lead.Extent { // otherwise only one of them has applied a split or merge
				n.follow(&r, lead.Replica)
				r.Estimated, r.Eviction = r.Estimated || lead.Estimated, lead.Eviction
			}
			p.due = min(p.due, lead.Due)
			if now-lead.node.reportedAt < reportFresh {
				p.inFlight += lead.Reserved
				if lead.node.Name < l.self.Name && lead.Reserved >= minClaim {
					p.precedingInFlight += lead.Reserved
				}
			}
			if lead.node == &l.self {
				p.unreported += max(0, lead.Data+lead.Reserved-l.replicas[r.Partition].reported)
			}
			if !slices.Contains(seen, lead.node) {
				seen = append(seen, lead.node)
			}
		}
		if r.Member {
			p.evictable, p.evictionWeight = p.evictable+r.Eviction.Bytes, p.evictionWeight+r.Eviction.weight()
			p.evicts = p.evicts || r.Eviction.Enabled
			n.precedence.add(&r)
		}
		if r.Estimated {
			p.due = 0 // a write waits for the exact size before it is refused
		}
		p.memory, p.data, p.largest = p.memory+r.Live, p.data+r.Data, max(p.largest, r.Data)
		p.cold += r.Cold
	}
	n.precedence.decide(p.evictable)
	slices.Sort(p.partitions)
	p.leaders, p.memory, p.wanted = int64(len(seen)), n.retained(p.memory), l.wantedOn(&p)
	n.projection = p
}

// liveAt estimates the live memory of r at the given data size.
func liveAt(r *Replica, data int64) int64 {
	if data >= r.Data {
		return r.Live + data - r.Data
	}
	return int64(float64(r.Live) * float64(data) / float64(r.Data))
}

func (p *projection) replicates(partition uint32) bool {
	_, found := slices.BinarySearch(p.partitions, partition)
	return found
}

// gauge is the use of one resource of a node.
type gauge struct {
	resource    Resource
	limited     bool
	evicts      bool // a database has an eviction policy
	used, limit int64
	evictable   int64 // the part of used that eviction can free
	spillable   int64 // the part of used that spilling frees at best
	unspilled   int64 // memory that is in use, but that used excludes; see node.retained
	weight      int64 // how many times a new byte may count
}

// freeable returns the part of used that eviction or spilling frees at best.
func (g gauge) freeable() int64 { return max(g.evictable, g.spillable) }

// canMakeRoomFor reports whether eviction or spilling may make room for a write that adds that many bytes.
func (g gauge) canMakeRoomFor(growth int64) bool {
	return g.freeable() > 0 && g.used-g.freeable()+growth < g.limit
}

// needsRoomFor reports whether such a write has to ask for more room than eviction and spilling normally keep free.
func (g gauge) needsRoomFor(growth int64) bool {
	return growth > g.limit/100 && (g.used+growth >= g.limit || g.needsSpillingFor(growth)) && g.canMakeRoomFor(growth)
}

// needsSpillingFor reports whether a large write fits only once values have been spilled. If that came after the write, the two
// together could exceed the container's memory.
func (g gauge) needsSpillingFor(growth int64) bool {
	return g.unspilled > 0 && growth > g.limit/spillableShare && g.used+g.unspilled+growth >= g.limit
}

func (n *node) storage() gauge {
	return gauge{resource: Storage, limited: n.Disk.Known, used: n.data + n.largest, limit: n.Disk.DataLimit, weight: 2}
}

func (n *node) memoryGauge() gauge {
	g := gauge{
		resource: Memory, limited: n.MemoryLimit > 0, used: n.memory, limit: n.MemoryLimit, evicts: n.evicts, evictable: n.evictable, weight: 1,
	}
	if n.canSpill() {
		g.spillable, g.unspilled = g.used, n.Tier.Spillable
	}
	return g
}

func (n *node) gauges() [2]gauge { return [2]gauge{n.storage(), n.memoryGauge()} }

// Headroom returns how many more bytes of live data may fit in memory without eviction, on the fullest node that replicates the
// partition. It is negative if a node is over its limit, and math.MaxInt64 if none has a limit.
func (l *Ledger) Headroom(now int64, partition uint32) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	headroom := int64(math.MaxInt64)
	for _, n := range l.nodes {
		g := n.memoryGauge()
		if !g.limited || !n.replicates(partition) {
			continue
		}
		free := g.limit - g.used
		if !g.evicts { // a cache would evict for whatever spilling turns out not to free
			free += g.spillable
		}
		headroom = min(headroom, free)
	}
	return headroom
}
