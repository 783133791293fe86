package capacity

import "slices"

// A node that is down must later load everything that its partitions have accepted meanwhile, and it cannot refuse committed entries.
// So a peer that stops reporting stays in the ledger as absent. Only its memory limit still applies, and its replicas are projected at
// the sizes that the other nodes report. Nodes list the absent peers in their own reports, for those that start during the outage.

// AbsentNode is a peer that has stopped reporting.
type AbsentNode struct {
	ID, Name string
	// OwnLimit is its last Report.OwnLimit.
	OwnLimit int64
}

// markAbsent replaces an expired report. It returns false if the peer has no limit, and can be forgotten.
func (n *node) markAbsent() bool {
	n.Report = Report{Name: n.Name, MemoryLimit: n.OwnLimit, OwnLimit: n.OwnLimit, Tier: Tier{Enabled: n.Tier.Enabled}}
	n.absent, n.assigned = true, slices.Clone(n.partitions)
	return n.OwnLimit > 0
}

// learnAbsent adds the absent nodes of a peer's report that this node has not heard from.
func (l *Ledger) learnAbsent(listed []AbsentNode) {
	for _, a := range listed {
		if i, known := l.findPeer(a.ID); !known && a.Name != l.self.Name && a.OwnLimit > 0 {
			n := &node{id: a.ID, Report: Report{Name: a.Name, OwnLimit: a.OwnLimit, Tier: l.self.Tier}} // nodes are configured alike
			n.markAbsent()
			l.nodes = slices.Insert(l.nodes, i, n)
		}
	}
}

// listAbsent lists the absent peers in the next report.
func (l *Ledger) listAbsent() {
	l.self.Absent = l.self.Absent[:0]
	for _, n := range l.nodes {
		if n.absent {
			l.self.Absent = append(l.self.Absent, AbsentNode{ID: n.id, Name: n.Name, OwnLimit: n.OwnLimit})
		}
	}
}

// PlaceAbsent updates the partitions of the absent peers, and forgets those that will not return. place gets a peer's ID and its previous
// partitions, and must not use the ledger.
func (l *Ledger) PlaceAbsent(place func(id string, previous []uint32) (partitions []uint32, isMember bool)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nodes = slices.DeleteFunc(l.nodes, func(n *node) bool {
		if !n.absent {
			return false
		}
		partitions, isMember := place(n.id, n.assigned)
		if !isMember || !slices.Equal(partitions, n.assigned) {
			n.assigned, l.stale, l.credit = partitions, true, 0
		}
		return !isMember
	})
}

// mirrorReplicas gives an absent peer a follower for each of its partitions, as large as the leader, or else as the largest replica.
func (l *Ledger) mirrorReplicas(absent *node, leaders map[uint32]leader) {
	absent.Replicas = absent.Replicas[:0]
	for _, partition := range absent.assigned {
		model := leaders[partition].Replica
		if model == nil {
			model = l.largestReplica(partition)
		}
		if model != nil {
			r := *model
			r.Member, r.Leader = true, false
			r.Data, r.Live, r.Cold = r.Data+r.Cold, r.Live+r.Cold, 0
			absent.Replicas = append(absent.Replicas, r)
		}
	}
}

// largestReplica returns the largest reported replica of a partition, or nil.
func (l *Ledger) largestReplica(partition uint32) (largest *Replica) {
	for _, n := range l.nodes {
		for i := range n.Replicas {
			if r := &n.Replicas[i]; !n.absent && r.Member && r.Partition == partition && (largest == nil || r.Data > largest.Data) {
				largest = r
			}
		}
	}
	return largest
}
