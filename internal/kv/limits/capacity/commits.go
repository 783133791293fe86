package capacity

import "slices"

// Every replica of a participant holds several copies of a cross-partition commit for a moment: in messages, in log entries and in
// the commit record. Only the coordinator can delay the commit, and any node can be one. So each node may use a small share of the
// tightest memory budget on its own, and a commit that does not fit there waits for the turn, which one node has at a time.
//
// The turn is Lamport's mutual exclusion algorithm, carried by the reports. A node draws a ticket above all that it has seen. It
// has the turn once every peer has reported seeing that ticket, and holds no earlier one. Only memory depends on this, so a peer
// that does not answer is ignored after reportTTL.

const (
	// CommitCopies is how many times its size a cross-partition commit takes at most on a replica, with the data that it adds.
	CommitCopies = 8
	// The shares of all nodes add up to 1/commitShares of a budget.
	commitShares = 4
)

// commits is the state of the commits that this node coordinates.
type commits struct {
	share, reserved int64
	drawnAt         int64 // when the node drew its ticket
}

// budget returns the size of the node's memory budget for clients, as package budget computes it, or 0 if there is no limit.
func (n *node) budget() int64 {
	if n.MemoryLimit == 0 {
		return 0
	}
	return max(16<<20, n.MemoryLimit/6) + max(0, n.MemoryLimit-n.memory)/4*3
}

// ReserveCommit reserves bytes of this node's share until ReleaseCommit, and reports whether they were available.
func (l *Ledger) ReserveCommit(now, bytes int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := &l.commits
	if c.reserved+bytes > c.share { // otherwise the projection of the last tick is recent enough
		if l.project(now); c.reserved+bytes > c.share {
			return false
		}
	}
	c.reserved += bytes
	return true
}

// ReleaseCommit ends a reservation made by ReserveCommit.
func (l *Ledger) ReleaseCommit(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commits.reserved -= bytes
}

// RequestTurn draws a ticket unless this node has one, and reports whether it is the node's turn. The ticket is valid until EndTurn.
func (l *Ledger) RequestTurn(now int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	self := &l.self
	if self.Ticket == 0 {
		self.LastTicket++
		self.Ticket, l.commits.drawnAt, l.urgent = self.LastTicket, now, true
	}
	return !slices.ContainsFunc(l.nodes[1:], func(n *node) bool {
		precedes := n.Ticket != 0 && (n.Ticket < self.Ticket || n.Ticket == self.Ticket && n.Name < self.Name)
		return precedes || !n.absent && n.LastTicket < self.Ticket && now-l.commits.drawnAt <= reportTTL
	})
}

// EndTurn returns this node's ticket, whether or not its turn has come.
func (l *Ledger) EndTurn() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.self.Ticket != 0 {
		l.self.Ticket, l.urgent = 0, true
	}
}

// CheckCommit decides whether the budgets of all replicas of the partitions can hold a commit whose commands have the given size.
func (l *Ledger) CheckCommit(now int64, partitions []uint32, bytes int64, u Urgency) (worst Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.project(now)
	for _, n := range l.nodes {
		switch budget := n.budget(); {
		case budget == 0, CommitCopies*bytes <= budget, !slices.ContainsFunc(partitions, n.replicates):
		case n.due < u.Since && !u.Overdue:
			worst.Outcome = Wait
		default:
			return Verdict{Outcome: Refuse, Resource: Commit, Node: n.Name, Limit: budget / CommitCopies, Growth: bytes}
		}
	}
	return worst
}
